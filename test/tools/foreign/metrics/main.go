// A Go service with the usual metrics of promhttp or, with the argument "otel", of OpenTelemetry. With "bare" it serves
// only promhttp's own metrics. With SHOP_MODE=broken, every call for an item fails.
package main

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"os"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	exporter "go.opentelemetry.io/otel/exporters/prometheus"
	"go.opentelemetry.io/otel/sdk/metric"
)

var client = &http.Client{}

func item(w http.ResponseWriter, r *http.Request) {
	if os.Getenv("SHOP_MODE") == "broken" {
		http.Error(w, "the shop is broken", http.StatusInternalServerError)
		return
	}
	fmt.Fprintf(w, `{"id":%q}`, r.PathValue("id"))
}

// relay makes an outgoing call, which has counters of its own.
func relay(w http.ResponseWriter, r *http.Request) {
	response, err := client.Get("http://" + r.Host + "/items/1")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer response.Body.Close()
	io.Copy(w, response.Body)
}

// withPromhttp has the names and labels of the examples in promhttp's documentation. It counts all paths together.
func withPromhttp(next http.Handler) http.Handler {
	labels := []string{"code", "method"}
	outgoing := promauto.NewCounterVec(prometheus.CounterOpts{Name: "client_api_requests_total", Help: "A counter for requests from the wrapped client."}, labels)
	client.Transport = promhttp.InstrumentRoundTripperCounter(outgoing, http.DefaultTransport)

	requests := promauto.NewCounterVec(prometheus.CounterOpts{Name: "http_requests_total", Help: "Tracks the number of HTTP requests."}, labels)
	durations := promauto.NewHistogramVec(prometheus.HistogramOpts{Name: "http_request_duration_seconds", Help: "Tracks the latencies for HTTP requests."}, labels)
	return promhttp.InstrumentHandlerCounter(requests, promhttp.InstrumentHandlerDuration(durations, next))
}

func withOpenTelemetry(next http.Handler) http.Handler {
	reader, err := exporter.New()
	if err != nil {
		log.Fatal(err)
	}
	otel.SetMeterProvider(metric.NewMeterProvider(metric.WithReader(reader)))
	client.Transport = otelhttp.NewTransport(http.DefaultTransport)
	return otelhttp.NewHandler(next, "shop")
}

func main() {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /items/{id}", item)
	mux.HandleFunc("GET /relay", relay)
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("GET /metrics", promhttp.Handler())

	var handler http.Handler
	switch os.Args[len(os.Args)-1] {
	case "bare":
		handler = mux
	case "otel":
		handler = withOpenTelemetry(mux)
	default:
		handler = withPromhttp(mux)
	}
	log.Fatal(http.ListenAndServe(":"+os.Getenv("PORT"), handler))
}
