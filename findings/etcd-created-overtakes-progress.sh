#!/bin/sh
# etcd 3.7.4 can tell a watch of a progress that it has not made: `created` overtakes an older progress response.
#
# A response to a progress request means that all watches of the stream have got every event up to its revision. But
# events and progress wait in one queue, and `created` in another. If a client reads slowly, asks for progress and then
# creates a watch of past revisions, it gets `created`, then the progress, and only then that watch's history. A client
# that resumes from the progress skips the history.
#
# Seen:
#   the new watch's messages: created, progress at 101, events from 2
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat >main.go <<'GO'
package main

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	config := embed.NewConfig()
	config.Dir, config.LogLevel = "data", "fatal"
	anyPort := []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	config.ListenClientUrls, config.ListenPeerUrls = anyPort, anyPort
	etcd := must(embed.StartEtcd(config))
	<-etcd.Server.ReadyNotify()
	ctx := context.Background()
	connection := must(grpc.NewClient(etcd.Clients[0].Addr().String(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithInitialWindowSize(1<<16)))
	stream := must(pb.NewWatchClient(connection).Watch(ctx))
	create := func(id, from int64) {
		request := &pb.WatchCreateRequest{Key: []byte("k"), WatchId: id, StartRevision: from}
		must(0, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}))
	}

	// The events of the first watch are not read yet, so some of them wait in the server.
	create(1, 0)
	must(stream.Recv())
	for range 100 {
		must(pb.NewKVClient(connection).Put(ctx, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 8000)}))
	}
	progress := &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}
	must(0, stream.Send(&pb.WatchRequest{RequestUnion: progress}))
	create(2, 2)
	time.Sleep(time.Second)

	var seen []string
	for {
		switch response := must(stream.Recv()); {
		case response.Created:
			seen = append(seen, "created")
		case response.WatchId == -1:
			seen = append(seen, fmt.Sprint("progress at ", response.Header.Revision))
		case response.WatchId == 2:
			seen = append(seen, fmt.Sprint("events from ", response.Events[0].Kv.ModRevision))
			fmt.Println("the new watch's messages:", strings.Join(seen, ", "))
			return
		}
	}
}
GO
go mod init finding 2>/dev/null
go get go.etcd.io/etcd/server/v3@v3.7.4 2>/dev/null
go mod tidy 2>/dev/null
seen=$(go run .)
echo "$seen"
[ "$seen" = "the new watch's messages: created, progress at 101, events from 2" ] || {
  echo 'etcd behaves otherwise now' >&2
  exit 1
}
