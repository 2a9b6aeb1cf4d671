// A service that answers with the answer of NEXT_URL. Its OpenTelemetry has only the TraceContext propagator.
package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/trace"
)

func main() {
	otel.SetTracerProvider(trace.NewTracerProvider())
	otel.SetTextMapPropagator(propagation.TraceContext{})
	client := http.Client{Transport: otelhttp.NewTransport(http.DefaultTransport)}
	forward := func(writer http.ResponseWriter, incoming *http.Request) {
		request, _ := http.NewRequestWithContext(incoming.Context(), "GET", os.Getenv("NEXT_URL"), nil)
		response, err := client.Do(request)
		if err != nil {
			http.Error(writer, err.Error(), http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		io.Copy(writer, response.Body)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	fmt.Printf("http://%s\n", listener.Addr())
	panic(http.Serve(listener, otelhttp.NewHandler(http.HandlerFunc(forward), "forward")))
}
