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

	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// sharedDNSServeFlags holds the flags shared by the standalone and in-cluster DNS servers.
type sharedDNSServeFlags struct {
	stateFile        string
	transferTo       []string // CIDRs or IP addresses
	keyFiles         []string // TSIG keys
	notify           []string // address:port, or key@address:port
	queriesPerSecond int

	addresses []string // published as the DNS server's own addresses
}

func (o *sharedDNSServeFlags) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.stateFile, "state", "", "`file` in which to cache DNS records, so that they can be served if a cluster is "+
		"unreachable at startup (default: no cache)")
	flags.StringSliceVar(&o.transferTo, "transfer-to", nil, "IP `address` or CIDR that is allowed to transfer the zone (repeatable; "+
		"default: "+
		"none)")
	flags.StringSliceVar(&o.keyFiles, "transfer-key", nil, "`file` with a TSIG key that authorises zone transfers, in tsig-keygen or "+
		"keymgr "+
		"format (repeatable)")
	flags.StringSliceVar(&o.notify, "notify", nil, "`[key@]address:port` of a secondary DNS server to notify of every change (repeatable)")
	flags.StringSliceVar(&o.addresses, "address", nil, "`IP` at which clients reach this server, published as ns1.<zone> (repeatable; "+
		"default: the --listen address, if routable)")
	flags.IntVar(&o.queriesPerSecond, "queries-per-second", 0, "maximum sustained rate of UDP `queries` per second from one client; -1 "+
		"means no "+
		"limit (default 5000)")
}

// describeIneffectiveFlag returns a message for the first flag that has no effect with --manifests, or "".
func (*sharedDNSServeFlags) describeIneffectiveFlag(flags *pflag.FlagSet, manifests bool) string {
	for _, name := range []string{"state", "transfer-to", "transfer-key", "notify", "queries-per-second", "address", "health"} {
		if manifests && flags.Changed(name) {
			return "--" + name + " has no effect with --manifests"
		}
	}
	return ""
}

// buildServeOption converts the flags to a server option, and reports all invalid values together.
func (o *sharedDNSServeFlags) buildServeOption(log *slog.Logger) (dnsservers.ServeOption, error) {
	var transfers serve.Transfers
	var problems []error
	transfers.AllowPrefixes, problems = o.parseTransferPrefixes()
	for _, file := range o.keyFiles {
		key, warnings, err := dnsservers.ReadTSIGKeyFile(file, "")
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
		if err := validateNotifyTarget(target, transfers.Keys); err != nil {
			problems = append(problems, fmt.Errorf("--notify %s: %w", text, err))
		}
		transfers.NotifyTo = append(transfers.NotifyTo, target)
	}
	addresses, addressErrs := o.parsePublishedAddresses()
	problems = append(problems, addressErrs...)
	if o.queriesPerSecond < -1 {
		problems = append(problems, fmt.Errorf("--queries-per-second %d is out of range: must be -1 (no limit) or higher",
			o.queriesPerSecond))
	}
	return func(c *serve.Config) {
		c.Transfers = transfers
		c.Limits.QueriesPerSecond = o.queriesPerSecond
		if len(addresses) > 0 {
			c.Addresses = addresses
		}
		if o.stateFile != "" {
			c.State = serve.StateFile(o.stateFile)
		}
	}, errors.Join(problems...)
}

// parseTransferPrefixes parses --transfer-to.
func (o *sharedDNSServeFlags) parseTransferPrefixes() (prefixes []netip.Prefix, problems []error) {
	for _, text := range o.transferTo {
		prefix, err := netip.ParsePrefix(text)
		if address, addrErr := netip.ParseAddr(text); addrErr == nil {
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

// parsePublishedAddresses parses --address.
func (o *sharedDNSServeFlags) parsePublishedAddresses() (addresses []netip.Addr, problems []error) {
	for _, text := range o.addresses {
		address, err := netip.ParseAddr(text)
		if err != nil || !dnsservers.IsRemotelyReachable(address) {
			problems = append(problems, fmt.Errorf("--address %s is invalid: expected an IP address that other hosts can reach, such as "+
				"10.0.0.53", text))
		}
		addresses = append(addresses, address)
	}
	return addresses, problems
}

// validateNotifyTarget checks the address and TSIG key of a secondary DNS server.
func validateNotifyTarget(target serve.NotifyTarget, keys []serve.Key) error {
	if _, err := netip.ParseAddrPort(target.Address); err != nil {
		return errors.New("expected address:port, such as 10.0.0.53:53, or KEY@address:port for TSIG-signed notifications")
	}
	names := lists.Map(keys, func(key serve.Key) string { return strings.TrimSuffix(key.Name, ".") })
	if target.Key != "" && !slices.Contains(names, strings.TrimSuffix(strings.ToLower(target.Key), ".")) {
		return fmt.Errorf("TSIG key %s not found in any --transfer-key file; available keys: %s", target.Key, cmp.Or(strings.Join(names,
			", "), "none"))
	}
	return nil
}

// configureInClusterServer applies the flags and the SRV ports to c. The in-cluster server knows only the ports of the built-in profiles,
// so those of a profile from a directory are passed in ports.
func (o *sharedDNSServeFlags) configureInClusterServer(t *regions.Topology, ports map[string]int, log *slog.Logger, c *serve.Config) error {
	if len(ports) == 0 {
		ports = t.ProfileFacts().Ports
	}
	c.Ports = dnsservers.SRVPorts(profiles.Profile{Ports: ports})
	option, err := o.buildServeOption(log)
	if err != nil {
		return failure.WithHint(failure.InvalidInput(err), "fix the flags; see `quorate dns serve --help`")
	}
	option(c)
	return nil
}

// listenForHealthChecks binds the address of the health endpoints. It returns nil if address is empty.
func listenForHealthChecks(ctx context.Context, address string) (net.Listener, error) {
	if address == "" {
		return nil, nil
	}
	listener, err := serve.ListenHealth(ctx, address)
	if err != nil {
		return nil, failure.WithHint(err, hintForListenError(err, "--health"))
	}
	return listener, nil
}

func bindDNSAndHealth(ctx context.Context, server *serve.Server, zone, dnsAddr, healthAddr string) (address string, health net.Listener,
	err error,
) {
	if health, err = listenForHealthChecks(ctx, healthAddr); err != nil {
		return "", nil, err
	}
	if address, err = server.Listen(ctx, dnsAddr); err == nil {
		return address, health, nil
	}
	next := hintForListenError(err, "--listen")
	if health != nil {
		err = errors.Join(err, health.Close())
	}
	return "", nil, failure.WithHint(fmt.Errorf("cannot serve zone %s: %w", zone, err), next)
}

// standaloneReadinessCheck reports a standalone DNS server as ready once it has records for any cluster, because partial answers are
// better than none.
func standaloneReadinessCheck(server *serve.Server) func() error {
	return func() error {
		if !server.IsServing() {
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

// printUnreachableClusters lists the unreachable clusters, and how the DNS server answers queries for each.
func printUnreachableClusters(to io.Writer, observed []planner.Observation, statuses []serve.SourceStatus) {
	restored := map[string]time.Time{}
	for _, s := range statuses {
		restored[s.Cluster] = s.Restored
	}
	for _, o := range observed {
		if o.Unreachable == "" {
			continue
		}
		effect := "until it recovers, queries for its DNS names return SERVFAIL"
		if at := restored[o.Cluster]; !at.IsZero() {
			effect = "until it recovers, its last known DNS records from " + at.UTC().Format(time.RFC3339) + " are served"
		}
		fmt.Fprintf(to, "cluster %s is unreachable; %s: %s\n", o.Cluster, effect, texts.SafeLine(o.Unreachable))
	}
}
