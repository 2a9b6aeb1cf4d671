#!/bin/sh
# undici 8.14.1: a server's 100 (Continue) that was not asked for ends the request.
#
# RFC 9110 (15.2) has a client read one or more 1xx answers before the final one, even where it does not expect them.
# `node:http` goes on to the final answer. `request` of undici fails, though it reads past a 103 (Early Hints).
#
# Seen:
#   103 then 200: node:http 200, undici 200
#   100 then 200: node:http 200, undici UND_ERR_SOCKET bad response
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat >early.mjs <<'JS'
import { once } from 'node:events';
import http from 'node:http';
import { createServer } from 'node:net';
import { request } from 'undici';

for (const early of ['103 Early Hints', '100 Continue']) {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', () => {
      socket.end(`HTTP/1.1 ${early}\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok`);
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${server.address().port}/`;
  const [answer] = await once(http.request(url, { method: 'POST', agent: false }).end('body'), 'response');
  answer.resume();
  const seen = await request(url, { method: 'POST', body: 'body' }).then(
    ({ statusCode, body }) => body.dump().then(() => statusCode),
    ({ code, message }) => `${code} ${message}`,
  );
  console.log(`${early.slice(0, 3)} then 200: node:http ${answer.statusCode}, undici ${seen}`);
  server.close();
}
process.exit();
JS

for version in 8.14.1; do
  npm install --silent --no-save --no-audit --no-fund "undici@$version"
  seen=$(node early.mjs)
  printf 'undici %s:\n%s\n' "$version" "$seen"
  [ "$seen" = "103 then 200: node:http 200, undici 200
100 then 200: node:http 200, undici UND_ERR_SOCKET bad response" ] || {
    echo "undici $version behaves otherwise now" >&2
    exit 1
  }
done
