// Package dnsservers runs a deployment's DNS server, queries the DNS servers that the topology names, and writes records to external DNS
// zones. Start with [DeploymentDNS], which holds the deployment's configuration.
package dnsservers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// DeploymentDNS holds the deployment's configuration that DNS servers and their clients need.
type DeploymentDNS struct {
	Topology     *regions.Topology
	TopologyFile string                                 // key file paths are relative to its directory
	Ports        []dns.Port                             // published in SRV records
	Services     func(cluster string) map[string]string // pool → governing Service
	Clusters     map[string]*kube.Cluster
	// Exec runs a command in a replica.
	Exec     func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)
	Now      func() time.Time
	Log      *slog.Logger
	Progress io.Writer // receives progress messages
}

// SRVPorts returns the ports of the profile's Services, which are published in SRV records.
func SRVPorts(profile profiles.Profile) []dns.Port {
	var out []dns.Port
	for name, number := range profile.Ports {
		out = append(out, dns.Port{Name: name, Number: number})
	}
	slices.SortFunc(out, func(a, b dns.Port) int { return a.Number - b.Number })
	return out
}

// clusterNames returns the clusters in rollout order.
func (z DeploymentDNS) clusterNames() []string { return regions.ClusterNames(z.Topology) }

func (z DeploymentDNS) namespaceIn(cluster string) string {
	c, _ := z.Topology.ClusterByName(cluster)
	return c.Namespace
}

// ServeOption modifies the configuration of an in-process DNS server.
type ServeOption func(*serve.Config)

// NewServer returns an in-process DNS server for the zone that watches the given clusters.
func (z DeploymentDNS) NewServer(ctx context.Context, seeds []regions.ReplicaID, clusters []string,
	options ...ServeOption,
) (*serve.Server, error) {
	config := serve.Config{
		Topology: z.Topology, Slots: seeds, Ports: z.Ports, Addresses: AdvertisedAddresses(ListenAddress(z.Topology)), Now: z.Now,
		Log: z.Log,
	}
	for _, name := range clusters {
		config.Sources = append(config.Sources, serve.Source{
			Cluster: name, Namespace: z.namespaceIn(name), Client: z.Clusters[name].Clientset(), Services: z.Services(name),
		})
	}
	for _, option := range options {
		option(&config)
	}
	return serve.New(ctx, config)
}

const (
	initialSyncTimeout = 30 * time.Second
	// syncMessageDelay is how long the initial sync may take before a progress message is printed.
	syncMessageDelay = 2 * time.Second
)

// StartAndSync runs a server until stop is called. It returns when the server has synced with every cluster.
func (z DeploymentDNS) StartAndSync(ctx context.Context, server *serve.Server) (stop func() error, err error) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- server.Run(ctx) }()
	stop = func() error { cancel(); return <-done }
	if err := z.waitForSync(ctx, server); err != nil {
		return nil, errors.Join(err, stop())
	}
	return stop, nil
}

func (z DeploymentDNS) waitForSync(ctx context.Context, server *serve.Server) error {
	ctx, cancel := context.WithTimeout(ctx, initialSyncTimeout)
	defer cancel()
	timer := time.AfterFunc(syncMessageDelay, func() {
		fmt.Fprintf(z.Progress, "waiting up to %s for the endpoints of all clusters to sync\n", initialSyncTimeout)
	})
	defer timer.Stop()
	return server.WaitSynced(ctx)
}

// AdvertisedAddresses returns the IP of a listen address if other hosts can use it, and otherwise nil.
func AdvertisedAddresses(listen string) []netip.Addr {
	address, err := netip.ParseAddrPort(listen)
	if err != nil || !IsRemotelyReachable(address.Addr()) {
		return nil
	}
	return []netip.Addr{address.Addr()}
}

// ListenAddress returns the topology's listen address for the DNS server, or "" if there is none.
func ListenAddress(t *regions.Topology) string {
	for _, p := range t.Spec.DNS.Publish {
		if p.Serve != nil && p.Serve.Listen != "" {
			return p.Serve.Listen
		}
	}
	return ""
}

// IsRemotelyReachable reports whether other hosts could reach this machine at the address.
func IsRemotelyReachable(a netip.Addr) bool {
	return !a.IsUnspecified() && !a.IsLoopback() && !a.IsMulticast() && a.Zone() == ""
}
