// Calls each target among its arguments over and over, and prints the target and who answered, or "!" and the error.
// A target that ends in "#NAME" is called with the header "NAME: 1". A number on standard input makes that many calls of
// the first target without a pause. A repetition of the first target is called once, and then only helps with those.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	_ "google.golang.org/grpc/xds"
)

// Messages are texts.
type text struct{}

func (text) Marshal(v any) ([]byte, error)      { return []byte(*v.(*string)), nil }
func (text) Unmarshal(data []byte, v any) error { *v.(*string) = string(data); return nil }
func (text) Name() string                       { return "text" }

var burst atomic.Int64

func call(target string, isRepetition bool) {
	name, header, hasHeader := strings.Cut(target, "#")
	channel, err := grpc.NewClient(name, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	for {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		if hasHeader {
			ctx = metadata.AppendToOutgoingContext(ctx, header, "1")
		}
		var request, answer string
		if err := channel.Invoke(ctx, "/shop.Orders/Who", &request, &answer, grpc.ForceCodec(text{})); err != nil {
			answer = fmt.Sprintf("! %d %q", status.Code(err), status.Convert(err).Message())
		}
		cancel()
		fmt.Println(target, answer)
		for target != os.Args[1] || burst.Add(-1) < 0 {
			time.Sleep(20 * time.Millisecond)
			if !isRepetition {
				break
			}
		}
	}
}

func main() {
	for i, target := range os.Args[1:] {
		go call(target, i > 0 && target == os.Args[1])
	}
	for count := int64(0); ; burst.Store(count) {
		if _, err := fmt.Scan(&count); err != nil {
			select {}
		}
	}
}
