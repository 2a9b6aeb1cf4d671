#!/bin/sh
# With channelz turned off, `forceShutdown()` of @grpc/grpc-js 1.14.7 cancels no running call.
#
# The server destroys only the sessions that it has recorded for channelz. With `grpc.enable_channelz: 0`, an option that
# seems to concern only statistics, an open stream goes on being served by an instance that was meant to be gone.
#
# Seen:
#   channelz 1: the stream ends
#   channelz 0: the stream answers
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-save --no-audit --no-fund @grpc/grpc-js@1.14.7
cat >call.mjs <<'JS'
import { once } from 'node:events';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';

const same = (bytes) => bytes;
const server = new grpc.Server({ 'grpc.enable_channelz': Number(process.argv[2]) });
server.register('/test.Echo/Echo', (call) => call.on('data', (bytes) => call.write(bytes)), same, same, 'bidi');
const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure());
const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
const stream = client.makeBidiStreamRequest('/test.Echo/Echo', same, same, { deadline: Date.now() + 20_000 });
async function echo() {
  for (let i = 0; i < 100; i++) {
    stream.write(Buffer.of(i));
    await once(stream, 'data');
  }
}
await echo();
server.forceShutdown();
console.log(await echo().then(() => 'answers', () => 'ends'));
process.exit();
JS

expect() {
  seen=$(node call.mjs "$1")
  echo "channelz $1: the stream $seen"
  [ "$seen" = "$2" ] || {
    echo "grpc-js with channelz $1 behaves otherwise now" >&2
    exit 1
  }
}
expect 1 ends
expect 0 answers
