// Reads lines that name a client and a target. For each it makes one call, and prints the answer, or "!" and the error.
package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/xds"
)

// Messages are texts.
type text struct{}

func (text) Marshal(v any) ([]byte, error)      { return []byte(*v.(*string)), nil }
func (text) Unmarshal(data []byte, v any) error { *v.(*string) = string(data); return nil }
func (text) Name() string                       { return "text" }

func callHTTP(url string) (string, error) {
	response, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func callGRPC(target string) (answer string, err error) {
	channel, err := grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return "", err
	}
	defer channel.Close()
	err = channel.Invoke(context.Background(), "/shop.Orders/Who", new(string), &answer, grpc.ForceCodec(text{}))
	return answer, err
}

// Exchanges messages of two bytes with grpc-go's interoperability server, each after the answer to the one before.
func playPingPong(target string) (string, error) {
	const rounds = 3000
	// This is a StreamingOutputCallRequest for one response without a payload.
	request := "\x12\x00"

	channel, err := grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return "", err
	}
	defer channel.Close()

	duplex := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	method := "/grpc.testing.TestService/FullDuplexCall"
	stream, err := channel.NewStream(context.Background(), duplex, method, grpc.ForceCodec(text{}), grpc.CallContentSubtype("proto"))
	if err != nil {
		return "", err
	}

	for i := 0; i < rounds; i++ {
		// If sending fails, receiving gives the reason.
		_ = stream.SendMsg(&request)
		if err := stream.RecvMsg(new(string)); err != nil {
			return "", err
		}
	}
	return fmt.Sprint(rounds, " rounds"), nil
}

func main() {
	clients := map[string]func(string) (string, error){"net/http": callHTTP, "grpc-go": callGRPC, "grpc-go-ping-pong": playPingPong}
	for {
		var client, target string
		if _, err := fmt.Scanln(&client, &target); err != nil {
			return
		}
		answer, err := clients[client](target)
		if err != nil {
			answer = "! " + err.Error()
		}
		fmt.Println(strings.ReplaceAll(answer, "\n", " "))
	}
}
