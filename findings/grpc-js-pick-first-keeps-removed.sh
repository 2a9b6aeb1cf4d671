#!/bin/sh
# With pick_first, @grpc/grpc-js 1.14.7 keeps calling a server that its resolver no longer lists.
#
# The policy gives up its connection only when it has one to another address. If the new list is empty, or none of its
# addresses can be reached, calls go to the removed server for as long as it runs. With round_robin they do not,
# although after an empty list they wait for their deadline instead of failing at once.
#
# Seen:
#   pick_first: listed answers, empty list answers, unreachable replacement answers
#   round_robin: listed answers, empty list DEADLINE_EXCEEDED, unreachable replacement UNAVAILABLE
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-save --no-audit --no-fund @grpc/grpc-js@1.14.7
cat >call.mjs <<'JS'
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';

const { registerResolver, statusOrFromValue } = grpc.experimental;
const same = (bytes) => bytes;
const server = new grpc.Server();
server.register('/test.Echo/Echo', (call, done) => done(null, call.request), same, same, 'unary');
const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure());

let list;
registerResolver('listed', class {
  static getDefaultAuthority = () => 'echo';
  constructor(_target, listener) {
    list = (ports) => listener(statusOrFromValue(ports.map((port) => ({ addresses: [{ host: '127.0.0.1', port }] }))), {}, null, '');
  }
  updateResolution() {}
  destroy() {}
});
const config = JSON.stringify({ loadBalancingConfig: [{ [process.argv[2]]: {} }] });
const options = { 'grpc.service_config': config, 'grpc.enable_http_proxy': 0 };
const client = new grpc.Client('listed:///echo', grpc.credentials.createInsecure(), options);
const seen = [];
for (const [name, ports] of [['listed', [port]], ['empty list', []], ['unreachable replacement', [1]]]) {
  list(ports);
  await sleep(2000);
  const limit = { deadline: Date.now() + 5000 };
  const error = await new Promise((done) => client.makeUnaryRequest('/test.Echo/Echo', same, same, Buffer.of(1), limit, done));
  seen.push(`${name} ${error ? grpc.status[error.code] : 'answers'}`);
}
console.log(seen.join(', '));
process.exit();
JS

expect() {
  seen=$(node call.mjs "$1")
  echo "$1: $seen"
  [ "$seen" = "$2" ] || {
    echo "grpc-js with $1 behaves otherwise now" >&2
    exit 1
  }
}
expect pick_first 'listed answers, empty list answers, unreachable replacement answers'
expect round_robin 'listed answers, empty list DEADLINE_EXCEEDED, unreachable replacement UNAVAILABLE'
