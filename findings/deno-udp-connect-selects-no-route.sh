#!/bin/sh
# On Deno 2.9.6, a connected UDP socket of node:dgram still reports the wildcard as its local address.
#
# Connecting such a socket is the usual way for a service to learn the address that it should advertise to a registry,
# because the system selects a route without sending anything. On Deno the service would advertise 0.0.0.0.
#
# Seen:
#   node: 127.0.0.1, deno: 0.0.0.0
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-save --no-audit --no-fund deno@2.9.6
cat >route.mjs <<'JS'
import { createSocket } from 'node:dgram';

const socket = createSocket('udp4');
socket.connect(2379, '127.0.0.1', () => {
  console.log(socket.address().address);
  socket.close();
});
JS

seen="node: $(node route.mjs), deno: $(DENO_NO_UPDATE_CHECK=1 node_modules/.bin/deno run --allow-net route.mjs)"
echo "$seen"
[ "$seen" = 'node: 127.0.0.1, deno: 0.0.0.0' ] || {
  echo 'Deno behaves otherwise now' >&2
  exit 1
}
