// Puts, watches from a past revision and renews a lease, with whichever release of etcd's client it is built with.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const timeout = 10 * time.Second

// More calls than HPACK's table has places, each with a deadline of its own: the client sends its authority anew.
const puts = 200

func must(err error, what string) {
	if err != nil {
		fmt.Printf("%s: %v\n", what, err)
		os.Exit(1)
	}
}

// Arguments: endpoint [authority's certificate, client's certificate, its key].
func main() {
	config := clientv3.Config{Endpoints: []string{os.Args[1]}, DialTimeout: timeout}
	if len(os.Args) > 2 {
		ca, err := os.ReadFile(os.Args[2])
		must(err, "ca")
		pair, err := tls.LoadX509KeyPair(os.Args[3], os.Args[4])
		must(err, "certificate")
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(ca)
		config.TLS = &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{pair}}
	}
	client, err := clientv3.New(config)
	must(err, "connect")
	defer client.Close()

	var first int64
	for i := 0; i < puts; i++ {
		ctx, cancel := context.WithTimeout(context.Background(), timeout+time.Duration(i)*time.Millisecond)
		answer, err := client.Put(ctx, fmt.Sprintf("go/%03d", i), "x")
		cancel()
		must(err, fmt.Sprintf("put %d", i))
		if i == 0 {
			first = answer.Header.Revision
		}
	}

	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	seen := 0
	for answer := range client.Watch(ctx, "go/", clientv3.WithPrefix(), clientv3.WithRev(first)) {
		must(answer.Err(), "watch")
		seen += len(answer.Events)
		if seen >= puts {
			break
		}
	}
	if seen != puts {
		must(fmt.Errorf("%d events instead of %d", seen, puts), "watch")
	}

	lease, err := client.Grant(ctx, 3)
	must(err, "grant")
	renewals, err := client.KeepAlive(ctx, lease.ID)
	must(err, "keep alive")
	for i := 0; i < 3; i++ {
		if answer, open := <-renewals; !open || answer.TTL != 3 {
			must(fmt.Errorf("renewal %d: %v", i, answer), "keep alive")
		}
	}
	fmt.Println("ok")
}
