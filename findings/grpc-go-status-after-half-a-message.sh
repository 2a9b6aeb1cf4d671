#!/bin/sh
# If a stream ends with an error status in the middle of a message, grpc-go 1.83.2 discards that status and reports INTERNAL.
#
# A proxy that passes bytes on as they come can do no better than such trailers when its upstream dies. @grpc/grpc-js 1.14.7 reports
# the status of the trailers. So only the client in Go misses the UNAVAILABLE at which programs usually reconnect.
#
# Seen:
#   grpc-go: whole Unavailable, half Internal
#   grpc-js: whole UNAVAILABLE, half UNAVAILABLE
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-save --no-audit --no-fund @grpc/grpc-js@1.14.7

cat >main.go <<'GO'
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
)

func main() {
	conn, _ := grpc.NewClient(os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, os.Args[2])
	if err == nil {
		stream.SendMsg(&emptypb.Empty{})
	}
	for err == nil {
		err = stream.RecvMsg(&emptypb.Empty{})
	}
	fmt.Print(status.Code(err))
}
GO
go mod init finding 2>/dev/null
go get google.golang.org/grpc@v1.83.2 2>/dev/null
go build -mod=mod -trimpath -o client . 2>/dev/null

cat >run.mjs <<'JS'
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http2';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';

const MESSAGE = Buffer.of(0, 0, 0, 0, 4, 8, 1, 16, 1);
const server = createServer().on('stream', (stream, { ':path': path }) => {
  stream.on('error', () => {}).resume();
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '14' }));
  stream.end(path.endsWith('half') ? MESSAGE.subarray(0, 7) : MESSAGE);
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const address = `127.0.0.1:${server.address().port}`;

const same = (bytes) => bytes;
const clients = {
  'grpc-go': async (path) => (await promisify(execFile)('./client', [address, path])).stdout,
  'grpc-js': async (path) => {
    const client = new grpc.Client(address, grpc.credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
    const call = client.makeServerStreamRequest(path, same, same, Buffer.alloc(0), { deadline: Date.now() + 30_000 });
    const [error] = await once(call.resume(), 'error');
    return grpc.status[error.code];
  },
};
for (const [name, call] of Object.entries(clients))
  console.log(`${name}: whole ${await call('/test.Feed/whole')}, half ${await call('/test.Feed/half')}`);
process.exit();
JS

seen=$(node run.mjs)
echo "$seen"
[ "$seen" = 'grpc-go: whole Unavailable, half Internal
grpc-js: whole UNAVAILABLE, half UNAVAILABLE' ] || {
  echo 'a client treats a status after half a message otherwise now' >&2
  exit 1
}
