#!/bin/sh
# @grpc/grpc-js 1.14.7 cannot reach a TLS server by its IP address on Node 26.15.1, although it can on Node 24.21.0.
#
# grpc-js passes the target's host to `tls.connect` as the server name even if it is an address, which RFC 6066 does not
# allow. Node 24 only warns. The newer Node refuses, and the call fails although the certificate covers the address.
#
# Seen:
#   Node 24.21.0: localhost answers, 127.0.0.1 answers
#   Node 26.15.1: localhost answers, 127.0.0.1 is UNAVAILABLE
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 1 -subj /CN=server \
  -addext subjectAltName=DNS:localhost,IP:127.0.0.1 -keyout key.pem -out cert.pem 2>/dev/null
cat >call.mjs <<'JS'
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';

const [cert, key] = ['cert.pem', 'key.pem'].map((file) => readFileSync(file));
const same = (bytes) => bytes;
const server = new grpc.Server();
server.register('/test.Echo/Echo', (call, done) => done(null, call.request), same, same, 'unary');
const identity = grpc.ServerCredentials.createSsl(null, [{ cert_chain: cert, private_key: key }]);
const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', identity);
const seen = [];
for (const host of ['localhost', '127.0.0.1']) {
  const client = new grpc.Client(`${host}:${port}`, grpc.credentials.createSsl(cert), { 'grpc.enable_http_proxy': 0 });
  const error = await new Promise((done) => client.makeUnaryRequest('/test.Echo/Echo', same, same, Buffer.of(1), done));
  seen.push(error ? `${host} is ${grpc.status[error.code]}` : `${host} answers`);
}
console.log(seen.join(', '));
process.exit();
JS

expect() {
  npm install --silent --no-save --no-audit --no-fund "node@$1" @grpc/grpc-js@1.14.7
  seen=$(node_modules/node/bin/node --no-deprecation call.mjs)
  echo "Node $1: $seen"
  [ "$seen" = "$2" ] || {
    echo "grpc-js on Node $1 behaves otherwise now" >&2
    exit 1
  }
}
expect 24.21.0 'localhost answers, 127.0.0.1 answers'
expect 26.15.1 'localhost answers, 127.0.0.1 is UNAVAILABLE'
