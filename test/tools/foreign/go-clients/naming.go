// Calls a gRPC service over and over, at the address that etcd's resolver finds, and prints who answered.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

func must(err error) {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// Messages are texts.
type text struct{}

func (text) Marshal(v any) ([]byte, error)      { return []byte(*v.(*string)), nil }
func (text) Unmarshal(data []byte, v any) error { *v.(*string) = string(data); return nil }
func (text) Name() string                       { return "text" }

// Asks for progress as docs/guide/registering.md advises, and prints what another watch of the client gets.
func requestProgress(client *clientv3.Client) {
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			client.RequestProgress(context.Background())
		}
	}()
	for response := range client.Watch(context.Background(), "unrelated") {
		fmt.Println(len(response.Events), "events at", response.Header.Revision)
	}
}

// Arguments: endpoint of etcd, target, method, and optionally "progress".
func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Args[1]}, DialTimeout: 10 * time.Second})
	must(err)
	if len(os.Args) > 4 {
		go requestProgress(client)
	}
	builder, err := resolver.NewBuilder(client)
	must(err)
	connection, err := grpc.NewClient(os.Args[2], grpc.WithResolvers(builder),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"round_robin":{}}]}`))
	must(err)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		asked, answer := "who", ""
		must(connection.Invoke(ctx, os.Args[3], &asked, &answer, grpc.ForceCodec(text{}), grpc.WaitForReady(true)))
		cancel()
		fmt.Println(answer)
		time.Sleep(10 * time.Millisecond)
	}
}
