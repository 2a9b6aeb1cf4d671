// Prices and places orders. muster.yaml sets CATALOG_URL and PAYMENTS_ADDR.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

type order struct {
	Name    string `json:"name"`
	Cents   int64  `json:"cents"`
	Receipt string `json:"receipt,omitempty"`
}

// Asks the catalog over HTTP.
func priceOrder(product string, count int64) (priced order, err error) {
	response, err := http.Get(os.Getenv("CATALOG_URL") + "/products/" + url.PathEscape(product))
	if err != nil {
		return priced, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return priced, fmt.Errorf("the catalog says %s", response.Status)
	}
	err = json.NewDecoder(response.Body).Decode(&priced)
	priced.Cents *= count
	return priced, err
}

func main() {
	payments, err := grpc.NewClient(os.Getenv("PAYMENTS_ADDR"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	handle := func(w http.ResponseWriter, r *http.Request) {
		count, err := strconv.ParseInt(r.FormValue("count"), 10, 16)
		if err != nil || count < 1 {
			http.Error(w, "expected a count of 1 or more", http.StatusBadRequest)
			return
		}
		priced, err := priceOrder(r.FormValue("product"), count)
		if err == nil && r.Method == http.MethodPost {
			var receipt wrapperspb.StringValue
			err = payments.Invoke(r.Context(), "/shop.Payments/Charge", wrapperspb.Int64(priced.Cents), &receipt)
			priced.Receipt = receipt.Value
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(priced)
	}
	http.HandleFunc("GET /quote", handle)
	http.HandleFunc("POST /orders", handle)
	log.Fatal(http.ListenAndServe(":"+os.Getenv("PORT"), nil))
}
