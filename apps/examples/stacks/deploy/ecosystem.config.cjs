module.exports = {
  apps: [
    {
      name: 'reports',
      script: 'dist/server.mjs',
      // A drain takes up to 5 s for callers and 20 s for requests in flight. By default pm2 kills after 1.6 s.
      kill_timeout: 30_000,
    },
  ],
};
