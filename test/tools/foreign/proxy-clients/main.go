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

func main() {
	clients := map[string]func(string) (string, error){"net/http": callHTTP, "grpc-go": callGRPC}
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
