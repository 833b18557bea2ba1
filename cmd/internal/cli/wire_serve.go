package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// standingOptions holds the flags shared by the standalone and in-cluster DNS servers.
type standingOptions struct {
	state  string
	allow  []string // CIDRs or IP addresses
	keys   []string // TSIG keys
	notify []string // address:port, or key@address:port
	rate   int

	addresses []string // published as the DNS server's own addresses
}

func (o *standingOptions) flags(flags *pflag.FlagSet) {
	flags.StringVar(&o.state, "state", "", "`file` in which to cache DNS records, so that they can be served if a cluster is "+
		"unreachable at startup (default: no cache)")
	flags.StringSliceVar(&o.allow, "transfer-to", nil, "IP `address` or CIDR that is allowed to transfer the zone (repeatable; default: "+
		"none)")
	flags.StringSliceVar(&o.keys, "transfer-key", nil, "`file` with a TSIG key that authorises zone transfers, in tsig-keygen or keymgr "+
		"format (repeatable)")
	flags.StringSliceVar(&o.notify, "notify", nil, "`[key@]address:port` of a secondary DNS server to notify of every change (repeatable)")
	flags.StringSliceVar(&o.addresses, "address", nil, "`IP` at which clients reach this server, published as ns1.<zone> (repeatable; "+
		"default: the --listen address, if routable)")
	flags.IntVar(&o.rate, "queries-per-second", 0, "maximum sustained rate of UDP `queries` per second from one client; -1 means no "+
		"limit (default 5000)")
}

// useless returns a message for the first flag that has no effect with --manifests, or "".
func (*standingOptions) useless(flags *pflag.FlagSet, manifests bool) string {
	for _, name := range []string{"state", "transfer-to", "transfer-key", "notify", "queries-per-second", "address", "health"} {
		if manifests && flags.Changed(name) {
			return "--" + name + " has no effect with --manifests"
		}
	}
	return ""
}

// option converts the flags to a server option, and reports all invalid values together.
func (o *standingOptions) option(log *slog.Logger) (nameservers.ServeOption, error) {
	var transfers serve.Transfers
	var problems []error
	transfers.AllowPrefixes, problems = o.allowed()
	for _, file := range o.keys {
		key, warnings, err := nameservers.ReadKeyFile(file, "")
		if err != nil {
			problems = append(problems, fmt.Errorf("--transfer-key %s: %w", file, err))
			continue
		}
		for _, warning := range warnings {
			log.Warn(warning, "flag", "--transfer-key", "file", file)
		}
		transfers.Keys = append(transfers.Keys, serve.Key{Name: key.Name, Algorithm: key.Algorithm, NewMAC: key.NewMAC})
	}
	for _, text := range o.notify {
		target := serve.NotifyTarget{Address: text}
		if key, address, signed := strings.Cut(text, "@"); signed {
			target = serve.NotifyTarget{Address: address, Key: key}
		}
		if err := notified(target, transfers.Keys); err != nil {
			problems = append(problems, fmt.Errorf("--notify %s: %w", text, err))
		}
		transfers.NotifyTo = append(transfers.NotifyTo, target)
	}
	addresses, wrong := o.ownAddresses()
	problems = append(problems, wrong...)
	if o.rate < -1 {
		problems = append(problems, fmt.Errorf("--queries-per-second %d is out of range: must be -1 (no limit) or higher", o.rate))
	}
	return func(c *serve.Config) {
		c.Transfers = transfers
		c.Limits.QueriesPerSecond = o.rate
		if len(addresses) > 0 {
			c.Addresses = addresses
		}
		if o.state != "" {
			c.State = serve.StateFile(o.state)
		}
	}, errors.Join(problems...)
}

// allowed parses --transfer-to.
func (o *standingOptions) allowed() (prefixes []netip.Prefix, problems []error) {
	for _, text := range o.allow {
		prefix, err := netip.ParsePrefix(text)
		if address, plain := netip.ParseAddr(text); plain == nil {
			prefix, err = address.Prefix(address.BitLen())
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("--transfer-to %s is invalid: expected an IP address or CIDR, such as 10.0.0.53 or "+
				"10.0.0.0/24", text))
		}
		prefixes = append(prefixes, prefix)
	}
	return prefixes, problems
}

// ownAddresses parses --address.
func (o *standingOptions) ownAddresses() (addresses []netip.Addr, problems []error) {
	for _, text := range o.addresses {
		address, err := netip.ParseAddr(text)
		if err != nil || !nameservers.Reachable(address) {
			problems = append(problems, fmt.Errorf("--address %s is invalid: expected an IP address that other hosts can reach, such as "+
				"10.0.0.53", text))
		}
		addresses = append(addresses, address)
	}
	return addresses, problems
}

// notified checks the address and TSIG key of a secondary DNS server.
func notified(target serve.NotifyTarget, keys []serve.Key) error {
	if _, err := netip.ParseAddrPort(target.Address); err != nil {
		return errors.New("expected address:port, such as 10.0.0.53:53, or KEY@address:port for TSIG-signed notifications")
	}
	var names []string
	for _, key := range keys {
		names = append(names, strings.TrimSuffix(key.Name, "."))
	}
	if target.Key != "" && !slices.Contains(names, strings.TrimSuffix(strings.ToLower(target.Key), ".")) {
		return fmt.Errorf("TSIG key %s not found in any --transfer-key file; available keys: %s", target.Key, cmp.Or(strings.Join(names,
			", "), "none"))
	}
	return nil
}

// configure applies the flags and the profile's ports to c. The in-cluster server knows only the built-in profiles.
func (o *standingOptions) configure(t *regions.Topology, log *slog.Logger, c *serve.Config) error {
	profile, err := kustomize.ProfileOf(t)
	if err != nil {
		return failure.Invalid(fmt.Errorf("profile \"%s\": %w", t.Spec.Profile, err))
	}
	c.Ports = nameservers.PortsOf(profile)
	option, err := o.option(log)
	if err != nil {
		return failure.Advise(failure.Invalid(err), "fix the flags; see `quorate dns serve --help`")
	}
	option(c)
	return nil
}

// healthListener binds the address of the health endpoints. It returns nil if address is empty.
func healthListener(ctx context.Context, address string) (net.Listener, error) {
	if address == "" {
		return nil, nil
	}
	listener, err := serve.ListenHealth(ctx, address)
	if err != nil {
		return nil, failure.Advise(err, nextForAddress(err, "--health"))
	}
	return listener, nil
}

func listen(ctx context.Context, server *serve.Server, zone, names, probes string) (address string, health net.Listener, err error) {
	if health, err = healthListener(ctx, probes); err != nil {
		return "", nil, err
	}
	if address, err = server.Listen(ctx, names); err == nil {
		return address, health, nil
	}
	next := nextForAddress(err, "--listen")
	if health != nil {
		err = errors.Join(err, health.Close())
	}
	return "", nil, failure.Advise(fmt.Errorf("cannot serve zone %s: %w", zone, err), next)
}

// anyKnown reports a standalone DNS server as ready once it has records for any cluster, because partial answers are better than none.
func anyKnown(server *serve.Server) func() error {
	return func() error {
		if !server.Settled() {
			return errors.New("the DNS server is still checking that its last known DNS records match the clusters")
		}
		for _, s := range server.Status() {
			if s.Synced || !s.Restored.IsZero() {
				return nil
			}
		}
		return errors.New("no cluster has been read yet")
	}
}

// tellSilent lists the unreachable clusters, and how the DNS server answers queries for each.
func tellSilent(to io.Writer, observed []planner.Observation, statuses []serve.SourceStatus) {
	restored := map[string]time.Time{}
	for _, s := range statuses {
		restored[s.Cluster] = s.Restored
	}
	for _, o := range observed {
		if o.Unreachable == "" {
			continue
		}
		meanwhile := "until it recovers, queries for its DNS names return SERVFAIL"
		if at := restored[o.Cluster]; !at.IsZero() {
			meanwhile = "until it recovers, its last known DNS records from " + at.UTC().Format(time.RFC3339) + " are served"
		}
		fmt.Fprintf(to, "cluster %s is unreachable; %s: %s\n", o.Cluster, meanwhile, regions.OneLine(o.Unreachable))
	}
}
