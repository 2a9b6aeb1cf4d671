#!/bin/sh
# Node 20.19.0 and 24.21.0, `node:http`: a request that was answered early gets no event when its client leaves.
#
# A server may answer before it has read the body, such as with 413, and the client then stops sending and closes the
# connection. The request emits none of `end`, `error` and `close`, so whatever a server releases on one of them is
# kept. If the same client leaves before the response, the request emits `error` and `close`. Only the socket's own
# `close` comes in both cases.
#
# Seen:
#   unanswered: error close
#   answered: nothing
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat >early.mjs <<'JS'
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

for (const isAnswered of [false, true]) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  const upload = request({ host: '127.0.0.1', port, method: 'POST', headers: { 'content-length': 100 } });
  upload.on('error', () => {}).write('the beginning');
  const [req, res] = await once(server, 'request');
  const events = [];
  for (const name of ['end', 'error', 'close']) req.on(name, () => events.push(name));
  const closed = new Promise((resolve) => req.socket.once('close', resolve));
  req.resume();
  if (isAnswered) {
    res.writeHead(413).end();
    await once(upload, 'response');
  }
  upload.destroy();
  await closed;
  // The absence of an event cannot be awaited.
  await sleep(1000);
  console.log(`${isAnswered ? 'answered' : 'unanswered'}: ${events.join(' ') || 'nothing'}`);
  server.close();
}
JS

for version in 20.19.0 24.21.0; do
  npm install --silent --no-save --no-audit --no-fund "node@$version"
  node=node_modules/node/bin/node
  [ "$($node --version)" = "v$version" ]
  seen=$($node early.mjs)
  printf 'Node %s:\n%s\n' "$version" "$seen"
  [ "$seen" = "unanswered: error close
answered: nothing" ] || {
    echo "Node $version behaves otherwise now" >&2
    exit 1
  }
done
