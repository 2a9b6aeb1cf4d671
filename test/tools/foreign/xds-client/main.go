// Calls each target among its arguments over and over, and prints the target and who answered, or "!" and the error.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	_ "google.golang.org/grpc/xds"
)

// Messages are texts.
type text struct{}

func (text) Marshal(v any) ([]byte, error)      { return []byte(*v.(*string)), nil }
func (text) Unmarshal(data []byte, v any) error { *v.(*string) = string(data); return nil }
func (text) Name() string                       { return "text" }

func call(target string) {
	channel, err := grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	for ; ; time.Sleep(20 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		var request, answer string
		if err := channel.Invoke(ctx, "/shop.Orders/Who", &request, &answer, grpc.ForceCodec(text{})); err != nil {
			answer = fmt.Sprintf("! %d %q", status.Code(err), status.Convert(err).Message())
		}
		cancel()
		fmt.Println(target, answer)
	}
}

func main() {
	for _, target := range os.Args[1:] {
		go call(target)
	}
	select {}
}
