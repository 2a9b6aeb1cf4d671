// Prints what etcd reads from each configuration file among the arguments, as one line of JSON with the names of flags as keys.
package main

import (
	"encoding/json"
	"log"
	"maps"
	"net/url"
	"os"
	"reflect"
	"slices"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/embed"
)

type settings map[string]any

func main() {
	output := json.NewEncoder(os.Stdout)
	for _, path := range os.Args[1:] {
		if err := output.Encode(read(path)); err != nil {
			log.Fatal(err)
		}
	}
}

func read(path string) settings {
	config, err := embed.ConfigFromFile(path)
	if err != nil {
		return settings{"error": err.Error()}
	}

	all := listTaggedFields(config)
	for name, urls := range map[string][]url.URL{
		"listen-peer-urls":            config.ListenPeerUrls,
		"listen-client-urls":          config.ListenClientUrls,
		"listen-client-http-urls":     config.ListenClientHttpUrls,
		"listen-metrics-urls":         config.ListenMetricsUrls,
		"initial-advertise-peer-urls": config.AdvertisePeerUrls,
		"advertise-client-urls":       config.AdvertiseClientUrls,
	} {
		all[name] = types.URLs(urls).StringSlice()
	}
	all["cors"] = slices.Sorted(maps.Keys(config.CORS))
	all["host-whitelist"] = slices.Sorted(maps.Keys(config.HostWhitelist))
	all["socket-reuse-port"] = config.SocketOpts.ReusePort
	all["auto-tls"] = config.ClientAutoTLS
	all["peer-auto-tls"] = config.PeerAutoTLS
	all["peer-skip-client-san-verification"] = config.PeerTLSInfo.SkipClientSANVerify
	all.addTLS("client", "", config.ClientTLSInfo)
	all.addTLS("peer", "peer-", config.PeerTLSInfo)
	return all
}

// listTaggedFields returns the plain fields that have a key in the file. Durations are in milliseconds.
func listTaggedFields(config *embed.Config) settings {
	all := settings{}
	for field, value := range reflect.ValueOf(*config).Fields() {
		name := field.Tag.Get("json")
		if name == "" || name == "-" || value.Kind() == reflect.Struct {
			continue
		}
		all[name] = value.Interface()
		if duration, ok := all[name].(time.Duration); ok {
			all[name] = duration.Milliseconds()
		}
	}
	return all
}

func (all settings) addTLS(port, prefix string, info transport.TLSInfo) {
	all[prefix+"cert-file"] = info.CertFile
	all[prefix+"key-file"] = info.KeyFile
	all[prefix+"client-cert-file"] = info.ClientCertFile
	all[prefix+"client-key-file"] = info.ClientKeyFile
	all[prefix+"client-cert-auth"] = info.ClientCertAuth
	all[prefix+"trusted-ca-file"] = info.TrustedCAFile
	all[port+"-crl-file"] = info.CRLFile
	all[port+"-cert-allowed-cn"] = info.AllowedCNs
	all[port+"-cert-allowed-hostname"] = info.AllowedHostnames
}
