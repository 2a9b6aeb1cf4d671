/**
 * A program for tests of `musterd up`, which knows nothing of Muster. `/` calls each URL in CALLS, `/slow` does so after 5.5 s,
 * `/env` shows the variables, and `/flood` writes 100 MB of output. HOW names a flaw.
 */
export const PROGRAM = `
const { NAME, CALLS = '', HOW = '', MUSTER_VERSION: version, PORT } = process.env;
const http = require('node:http');
console.log('pid ' + process.pid);
if (HOW === 'crashes') (console.error('cannot open the database'), process.exit(3));
const call = (url) => new Promise((resolve, reject) =>
  http.get(url, (response) => response.resume().on('end', () => (response.statusCode === 200 ? resolve() : reject(new Error(url))))).on('error', reject));
let isReady = HOW !== 'unready';
let flooded = 0;
const flood = (response) => {
  const lines = ('x'.repeat(99) + '\\n').repeat(1000);
  for (let i = 0; i < 1000; i++) process.stdout.write(lines);
  process.stdout.write('flood ' + ++flooded + ' has ended\\n', () => response.end());
};
const server = http.createServer({ keepAliveTimeout: 600000 }, async ({ url, headers }, response) => {
  if (headers['user-agent'] === 'muster-probe' && HOW !== 'unready') return response.writeHead(HOW === 'loading' ? 503 : 404).end();
  if (url === '/env') return response.end(JSON.stringify({ ...process.env, cwd: process.cwd(), args: process.argv.slice(2) }));
  if (url === '/flood') return flood(response);
  if (url === '/ready') isReady = true;
  if (url === '/slow') (console.log('a slow request has begun'), await new Promise((resolve) => setTimeout(resolve, process.env.SLOW_MS ?? 5500)));
  await Promise.all(CALLS.split(' ').filter(Boolean).map(call)).catch(() => (response.statusCode = 502));
  if (HOW === 'fails' || !isReady) response.statusCode = 500;
  response.end(JSON.stringify({ pid: process.pid, version }));
});
if (HOW === 'preforks') (require('node:net').createServer().listen(PORT), setTimeout(() => process.exit(3), 2000));
else if (HOW === 'calls first') call(CALLS).then(() => server.listen(PORT));
else setTimeout(() => server.listen(PORT), HOW === 'late' ? 1500 : HOW === 'deaf' ? 1e9 : 0);
process.on('SIGINT', () => HOW === 'stubborn' || process.exit(0));
process.on('SIGTERM', () => {
  console.log('got SIGTERM');
  if (HOW !== 'stubborn') setTimeout(() => (console.log('has ended'), process.exit(0)), HOW === 'lingers' ? 500 : 0);
});
`;
