// Read-config prints how etcd reads configuration files, for tests/config/compare.py. It starts no server.
//
// For each path on the standard input it prints a line of JSON: {"settings": {FLAG: VALUE}} or {"error": TEXT}.
// With the argument "keys", it prints the Go type of every key that etcd's configuration declares.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"flag"
	"maps"
	"net/url"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/server/v3/embed"
)

func main() {
	if len(os.Args) > 1 {
		printLine(keys())
		return
	}
	for paths := bufio.NewScanner(os.Stdin); paths.Scan(); {
		if config, err := embed.ConfigFromFile(paths.Text()); err != nil {
			printLine(map[string]any{"error": err.Error()})
		} else {
			printLine(map[string]any{"settings": settings(config)})
		}
	}
}

func printLine(value any) {
	if err := json.NewEncoder(os.Stdout).Encode(value); err != nil {
		panic(err)
	}
}

func keys() map[string]string {
	types := map[string]string{}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[embed.Config]()) {
		if tag := field.Tag.Get("json"); tag == "" && field.IsExported() {
			types[field.Name] = "internal"
		} else if tag != "" && tag != "-" {
			types[tag] = field.Type.String()
		}
	}
	return types
}

func settings(read *embed.Config) map[string]any {
	// Flags of basic types point into the configuration, so etcd itself says which key belongs to which flag.
	config, flags := embed.NewConfig(), flag.NewFlagSet("etcd", flag.PanicOnError)
	config.AddFlags(flags)
	*config = *read
	// etcd's main function does this after it has read the file.
	config.WarningUnaryRequestDuration = cmp.Or(config.WarningUnaryRequestDuration, embed.DefaultWarningUnaryRequestDuration)
	values := map[string]any{
		"initial-cluster-state":               config.ClusterState,
		"max-concurrent-streams":              strconv.FormatUint(uint64(config.MaxConcurrentStreams), 10),
		"client-skip-client-san-verification": strconv.FormatBool(config.ClientTLSInfo.SkipClientSANVerify),
		"discovery-endpoints":                 strings.Join(set(config.DiscoveryCfg.Endpoints), ","),
		"cipher-suites":                       set(config.CipherSuites),
		"log-outputs":                         set(config.LogOutputs),
		"cors":                                set(slices.Collect(maps.Keys(config.CORS))),
		"host-whitelist":                      set(slices.Collect(maps.Keys(config.HostWhitelist))),
		"client-cert-allowed-cn":              set(config.ClientTLSInfo.AllowedCNs),
		"client-cert-allowed-hostname":        set(config.ClientTLSInfo.AllowedHostnames),
		"peer-cert-allowed-cn":                set(config.PeerTLSInfo.AllowedCNs),
		"peer-cert-allowed-hostname":          set(config.PeerTLSInfo.AllowedHostnames),
		"listen-peer-urls":                    joined(config.ListenPeerUrls),
		"listen-client-urls":                  joined(config.ListenClientUrls),
		"listen-client-http-urls":             joined(config.ListenClientHttpUrls),
		"listen-metrics-urls":                 joined(config.ListenMetricsUrls),
		"initial-advertise-peer-urls":         joined(config.AdvertisePeerUrls),
		"advertise-client-urls":               joined(config.AdvertiseClientUrls),
	}
	flags.VisitAll(func(one *flag.Flag) {
		if _, isBasic := one.Value.(flag.Getter); isBasic {
			values[one.Name] = one.Value.String()
		}
	})
	return values
}

func set(texts []string) []string {
	return append([]string{}, slices.Compact(slices.Sorted(slices.Values(texts)))...)
}

func joined(urls []url.URL) string {
	var texts []string
	for _, one := range urls {
		text, err := url.PathUnescape(one.String()) // String escapes characters that the file has as they are
		if err != nil {
			text = one.String()
		}
		texts = append(texts, text)
	}
	return strings.Join(set(texts), ",")
}
