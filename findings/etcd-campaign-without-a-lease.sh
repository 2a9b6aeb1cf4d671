#!/bin/sh
# etcd 3.7.4 tells a candidate that it has won an election although its lease ended while it waited.
#
# Lock and Campaign both wait until all older keys of their queue are gone. Lock then checks that its own key is still
# there, and fails if it is not. Campaign returns the key of a leader that does not exist, so the next candidate wins
# too. Only a transaction on that key, or a call of Proclaim, shows the first one that it does not lead.
#
# Seen:
#   lock: mutex: session is expired; campaign: won, with 0 keys in the election; the next campaign: won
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

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/status"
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
	client := must(clientv3.New(clientv3.Config{Endpoints: []string{etcd.Clients[0].Addr().String()}}))
	grant := func() clientv3.LeaseID { return must(client.Grant(ctx, 60)).ID }
	outcome := func(err error) string {
		if err != nil {
			return status.Convert(err).Message()
		}
		return "won"
	}
	lock := func(lease clientv3.LeaseID) string {
		request := &v3lockpb.LockRequest{Name: []byte("lock"), Lease: int64(lease)}
		_, err := v3lockpb.NewLockClient(client.ActiveConnection()).Lock(ctx, request)
		return outcome(err)
	}
	campaign := func(lease clientv3.LeaseID) string {
		request := &v3electionpb.CampaignRequest{Name: []byte("election"), Lease: int64(lease)}
		_, err := v3electionpb.NewElectionClient(client.ActiveConnection()).Campaign(ctx, request)
		return outcome(err)
	}

	// A second client waits behind the first. Its lease ends, and then that of the first.
	afterLoss := func(name string, call func(clientv3.LeaseID) string) string {
		first, second := grant(), grant()
		call(first)
		since := must(client.Get(ctx, name)).Header.Revision + 1
		result := make(chan string)
		go func() { result <- call(second) }()
		<-client.Watch(ctx, name, clientv3.WithPrefix(), clientv3.WithRev(since))
		must(client.Revoke(ctx, second))
		must(client.Revoke(ctx, first))
		return <-result
	}
	locked, elected := afterLoss("lock", lock), afterLoss("election", campaign)
	keys := must(client.Get(ctx, "election", clientv3.WithPrefix())).Count
	fmt.Printf("lock: %s; campaign: %s, with %d keys in the election; the next campaign: %s\n",
		locked, elected, keys, campaign(grant()))
}
GO
go mod init finding 2>/dev/null
go get go.etcd.io/etcd/server/v3@v3.7.4 2>/dev/null
go mod tidy 2>/dev/null
seen=$(go run .)
echo "$seen"
[ "$seen" = 'lock: mutex: session is expired; campaign: won, with 0 keys in the election; the next campaign: won' ] || {
  echo 'etcd behaves otherwise now' >&2
  exit 1
}
