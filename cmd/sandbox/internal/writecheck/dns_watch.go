package writecheck

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"
)

// DNSChange records that a name resolves to new addresses as of At.
type DNSChange struct {
	At        time.Time `json:"at"`
	Name      string    `json:"name"`
	Addresses []string  `json:"addresses"`
}

// NewResolver returns a resolver for the DNS server at address (host:port), or for those in /etc/resolv.conf if address is empty.
func NewResolver(address string) *net.Resolver {
	if address == "" {
		return &net.Resolver{PreferGo: true}
	}
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}}
}

// WatchDNSNames resolves the IPv4 addresses of each name at every interval until ctx is done, and writes each DNSChange as a JSON line. A
// name that does not exist has no addresses; failed lookups are ignored.
func WatchDNSNames(
	ctx context.Context, resolver *net.Resolver, names []string, interval time.Duration, now func() time.Time, out io.Writer,
) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	known := map[string][]string{}
	encoder := json.NewEncoder(out)
	for {
		for _, name := range names {
			addresses, err := lookupIPv4Addresses(ctx, resolver, name)
			if previous, seen := known[name]; err != nil || seen && slices.Equal(addresses, previous) {
				continue
			}
			known[name] = addresses
			if err := encoder.Encode(DNSChange{now(), name, addresses}); err != nil {
				return fmt.Errorf("print the addresses of %s: %w", name, err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

const dnsLookupTimeout = time.Second

func lookupIPv4Addresses(ctx context.Context, resolver *net.Resolver, name string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, dnsLookupTimeout)
	defer cancel()
	found, err := resolver.LookupIP(ctx, "ip4", name+".")
	var failure *net.DNSError
	if err != nil && (!errors.As(err, &failure) || !failure.IsNotFound) {
		return nil, err
	}
	all := []string{}
	for _, ip := range found {
		all = append(all, ip.String())
	}
	slices.Sort(all)
	return all, nil
}
