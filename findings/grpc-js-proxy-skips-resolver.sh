#!/bin/sh
# With a proxy in the environment, @grpc/grpc-js 1.14.7 never asks the resolver that is registered for an address.
#
# It takes the path of `listed:///echo` for a host name and sends the proxy `CONNECT echo:443`. Only `unix:` is exempt,
# and listing the server's address in no_proxy does not help. If the proxy refuses, the call's error names no cause.
# The channel option `grpc.enable_http_proxy: 0` avoids all this, but a resolver cannot set it.
#
# Seen:
#   grpc.enable_http_proxy 1: resolver not asked, proxy asked for echo:443, Last error: undefined
#   grpc.enable_http_proxy 0: resolver asked, proxy not asked, answers
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-save --no-audit --no-fund @grpc/grpc-js@1.14.7
cat >call.mjs <<'JS'
import { once } from 'node:events';
import { createServer } from 'node:http';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';

const { registerResolver, statusOrFromValue } = grpc.experimental;
const same = (bytes) => bytes;
const server = new grpc.Server();
server.register('/test.Echo/Echo', (call, done) => done(null, call.request), same, same, 'unary');
const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure());

const seen = { resolver: 'not asked', proxy: 'not asked' };
const proxy = createServer().on('connect', ({ url }, socket) => {
  seen.proxy = `asked for ${url}`;
  socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
});
await once(proxy.listen(0, '127.0.0.1'), 'listening');
process.env.grpc_proxy = `http://127.0.0.1:${proxy.address().port}`;
process.env.no_proxy = '127.0.0.1';

registerResolver('listed', class {
  static getDefaultAuthority = () => 'echo';
  constructor(_target, listener) {
    this.listener = listener;
  }
  updateResolution() {
    seen.resolver = 'asked';
    setImmediate(this.listener, statusOrFromValue([{ addresses: [{ host: '127.0.0.1', port }] }]), {}, null, '');
  }
  destroy() {}
});
const options = { 'grpc.enable_http_proxy': Number(process.argv[2]) };
const client = new grpc.Client('listed:///echo', grpc.credentials.createInsecure(), options);
const limit = { deadline: Date.now() + 5000 };
const error = await new Promise((done) => client.makeUnaryRequest('/test.Echo/Echo', same, same, Buffer.of(1), limit, done));
const outcome = error ? (/Last error: \w+/.exec(error.details)?.[0] ?? error.details) : 'answers';
console.log(`resolver ${seen.resolver}, proxy ${seen.proxy}, ${outcome}`);
process.exit();
JS

expect() {
  seen=$(GRPC_VERBOSITY=NONE no_grpc_proxy= node call.mjs "$1")
  echo "grpc.enable_http_proxy $1: $seen"
  [ "$seen" = "$2" ] || {
    echo "grpc-js with grpc.enable_http_proxy $1 behaves otherwise now" >&2
    exit 1
  }
}
expect 1 'resolver not asked, proxy asked for echo:443, Last error: undefined'
expect 0 'resolver asked, proxy not asked, answers'
