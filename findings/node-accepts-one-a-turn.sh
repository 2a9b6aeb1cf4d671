#!/bin/sh
# Node 20.19.0 and 24.21.0 take one new connection off a port in each turn of the event loop; Node 18.20.8 took all that wait.
#
# It is libuv's choice since 1.45. The connections stand in the kernel's queue meanwhile, and their clients believe that they are
# connected. On a server whose turns are long each newcomer waits for as many turns as there are connections before his: a client
# that opens 200 at once holds up everybody who comes after by 200 turns.
#
# Here 50 connections wait before the server's first turn.
#
# Seen:
#   18.20.8: 50 connections in 1 turns
#   20.19.0: 50 connections in 50 turns
#   24.21.0: 50 connections in 50 turns
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat >server.cjs <<'JS'
const { spawnSync, spawn } = require('node:child_process');
const { createServer } = require('node:net');
const { existsSync } = require('node:fs');

let turn = 0;
const turns = [];
const server = createServer((socket) => {
  socket.on('error', () => {});
  turns.push(turn);
  if (turns.length < 50) return;
  console.log(`50 connections in ${new Set(turns).size} turns`);
  process.exit();
});
server.listen(0, '127.0.0.1', () => {
  const client = `
    const { connect } = require('node:net');
    let connected = 0;
    for (let i = 0; i < 50; i++)
      connect(${server.address().port}, '127.0.0.1', () => {
        if (++connected === 50) require('node:fs').writeFileSync('connected-' + process.version, '');
      }).on('error', () => {});`;
  spawn(process.execPath, ['-e', client], { stdio: 'ignore' });
  // This turn lasts until all of them wait.
  while (!existsSync(`connected-${process.version}`)) spawnSync('sleep', ['0.05']);
  const next = () => {
    turn++;
    setImmediate(next);
  };
  next();
});
JS

seen=
for version in 18.20.8 20.19.0 24.21.0; do
  npm install --silent --no-save --no-audit --no-fund "node@$version"
  seen="$seen$version: $(node_modules/node/bin/node server.cjs)
"
done
printf '%s' "$seen"
[ "$seen" = "18.20.8: 50 connections in 1 turns
20.19.0: 50 connections in 50 turns
24.21.0: 50 connections in 50 turns
" ] || {
  echo 'Node behaves otherwise now' >&2
  exit 1
}
