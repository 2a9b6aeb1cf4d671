module.exports = {
  apps: [
    {
      name: 'reports',
      script: 'dist/server.mjs',
      // Requests in flight get 30 s, and the instance deregisters after that. By default pm2 kills after 1.6 s.
      kill_timeout: 45_000,
    },
  ],
};
