#!/bin/sh
# Traefik 3.7.1 repeats requests with its `retry` middleware, but its access log says that it has repeated none.
#
# By its documentation, the field `RetryAttempts` counts how often a request was retried, and the filter `retryAttempts`
# keeps the lines of such requests. The field stays 0, so the filter keeps nothing. An operator who watches either one
# does not learn that half of the calls first go to a dead server. The script needs micromamba.
#
# Seen, for 10 requests to a service with one live server and one closed port:
#   without retry: 5 succeeded, 10 lines, 0 retries logged
#   with retry: 10 succeeded, 10 lines, 0 retries logged
#   with retry and the filter: 10 succeeded, 0 lines, 0 retries logged
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
micromamba create --yes --quiet --prefix "$dir/env" --override-channels --channel conda-forge traefik=3.7.1 >/dev/null
cat >check.mjs <<'JS'
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

async function listen() {
  const server = createServer((_, response) => response.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, address: `127.0.0.1:${server.address().port}` };
}
const [live, dead, front] = [await listen(), await listen(), await listen()];
dead.server.close();
front.server.close();
writeFileSync('routes.yml', `
http:
  routers:
    ready: { rule: 'Path(\`/ready\`)', service: ping@internal, observability: { accessLogs: false } }
    plain: { rule: 'Path(\`/plain\`)', service: orders }
    retry: { rule: 'Path(\`/retry\`)', service: orders, middlewares: [retry] }
  middlewares:
    retry: { retry: { attempts: 3 } }
  services:
    orders: { loadBalancer: { servers: [{ url: 'http://${live.address}' }, { url: 'http://${dead.address}' }] } }
`);
const succeeds = (path) => fetch(`http://${front.address}${path}`).then((response) => response.ok, () => false);

async function report(title, path, ...flags) {
  rmSync('access.log', { force: true });
  const traefik = spawn('env/bin/traefik', [
    '--global.checkNewVersion=false', `--entryPoints.web.address=${front.address}`, '--ping.manualRouting=true',
    '--providers.file.filename=routes.yml', '--accessLog.filePath=access.log', '--accessLog.format=json', ...flags,
  ], { stdio: 'ignore' });
  process.on('exit', () => traefik.kill());
  for (let attempt = 0; !(await succeeds('/ready')); attempt++) {
    if (attempt === 200) throw new Error('Traefik did not start');
    await sleep(100);
  }
  let succeeded = 0;
  for (let i = 0; i < 10; i++) if (await succeeds(path)) succeeded++;
  traefik.kill();
  await once(traefik, 'exit');
  const all = readFileSync('access.log', 'utf8').split('\n').filter(Boolean).map((line) => JSON.parse(line));
  const lines = all.filter((line) => line.RequestPath === path);
  const retries = lines.reduce((sum, line) => sum + line.RetryAttempts, 0);
  console.log(`${title}: ${succeeded} succeeded, ${lines.length} lines, ${retries} retries logged`);
}
await report('without retry', '/plain');
await report('with retry', '/retry');
await report('with retry and the filter', '/retry', '--accessLog.filters.retryAttempts=true');
process.exit();
JS

seen=$(node check.mjs)
echo "$seen"
[ "$seen" = "without retry: 5 succeeded, 10 lines, 0 retries logged
with retry: 10 succeeded, 10 lines, 0 retries logged
with retry and the filter: 10 succeeded, 0 lines, 0 retries logged" ] || {
  echo 'Traefik behaves otherwise now' >&2
  exit 1
}
