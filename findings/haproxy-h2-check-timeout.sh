#!/bin/sh
# HAProxy 2.6.12 gives a paused server only `inter` to pass a health check over HTTP/2, not `timeout check`.
#
# By its manual, `timeout check` applies once the connection is established. The kernel establishes it even while the
# server's process is paused, so over HTTP/1.1 a short pause is tolerated. With `proto h2`, which a backend for gRPC
# needs, the same pause marks the server down. The script needs Debian 12, whose package it unpacks.
#
# Seen, with `timeout check 3s` and servers that are silent for 1 s. `inter` is 500 ms, and 2 s for the last:
#   http1 L7OK
#   http2 L7TOUT
#   http2-patient L7OK
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq haproxy=2.6.12-1+deb12u3 liblua5.3-0 libopentracing-c-wrapper0 libopentracing1 2>/dev/null
for package in *.deb; do dpkg-deb -x "$package" root; done
cat >check.mjs <<'JS'
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

// As with a paused process, the kernel accepts the connection and nothing follows for a second.
async function pausedServer(protocol) {
  const server = protocol.createServer((_, response) => response.end());
  const front = createServer({ pauseOnConnect: true }, async (socket) => {
    socket.on('error', () => {});
    await sleep(1000);
    server.emit('connection', socket);
    socket.resume();
  });
  await once(front.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${front.address().port}`;
}
writeFileSync('haproxy.cfg', `
global
  stats socket unix@stats.sock
defaults
  mode http
  timeout connect 5s
  timeout client 30s
  timeout server 30s
  timeout check 3s
backend slow
  option httpchk
  http-check send meth GET uri / ver HTTP/1.1 hdr host slow
  server http1 ${await pausedServer(http)} check inter 500ms
  server http2 ${await pausedServer(http2)} check inter 500ms proto h2
  server http2-patient ${await pausedServer(http2)} check inter 2s proto h2
`);
const haproxy = spawn('root/usr/sbin/haproxy', ['-q', '-f', 'haproxy.cfg'], { stdio: 'ignore' });
process.on('exit', () => haproxy.kill());
await sleep(9000);
const [names, ...rows] = (await text(connect('stats.sock').end('show stat\n'))).split('\n').map((row) => row.split(','));
for (const row of rows.filter(([, server]) => server?.startsWith('http')))
  console.log(row[1], row[names.indexOf('check_status')].replace('* ', ''));
process.exit();
JS

seen=$(LD_LIBRARY_PATH=$(echo root/usr/lib/*-linux-*) node check.mjs)
echo "$seen"
[ "$seen" = "$(printf 'http1 L7OK\nhttp2 L7TOUT\nhttp2-patient L7OK')" ] || {
  echo 'HAProxy behaves otherwise now' >&2
  exit 1
}
