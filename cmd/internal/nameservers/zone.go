// Package nameservers is what quorate has to do with the name servers of a deployment: it runs one, asks those that the
// topology names, and writes the names into the zones of others. Everything that it has to know about the deployment comes
// with a Zone.
package nameservers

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
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Zone is what name servers, and those who ask them, have to know about a deployment.
type Zone struct {
	Topology *regions.Topology
	File     string                                 // the topology; the keys that it names lie beside it
	Ports    []dns.Port                             // that clients discover by SRV records
	Services func(cluster string) map[string]string // the governing Services of its pools: pool → service
	Clusters map[string]*kube.Cluster
	// Exec runs a command in a replica.
	Exec      func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)
	Now       func() time.Time
	Log       *slog.Logger
	Narration io.Writer // where waits say what they wait for
}

// PortsOf returns the ports that clients discover by SRV records: those of the profile's Services.
func PortsOf(profile kustomize.Profile) []dns.Port {
	var out []dns.Port
	for name, number := range profile.Ports {
		out = append(out, dns.Port{Name: name, Number: number})
	}
	slices.SortFunc(out, func(a, b dns.Port) int { return a.Number - b.Number })
	return out
}

// names returns the clusters in rollout order.
func (z Zone) names() []string { return regions.ClusterNames(z.Topology) }

// namespace returns the deployment's namespace in a cluster.
func (z Zone) namespace(cluster string) string {
	c, _ := z.Topology.ClusterByName(cluster)
	return c.Namespace
}

// ServeOption changes what a name server in this process is made with.
type ServeOption func(*serve.Config)

// Server returns a name server for the zone in this process, which watches the clusters.
func (z Zone) Server(ctx context.Context, slots []regions.ReplicaID, clusters []string, more ...ServeOption) (*serve.Server, error) {
	config := serve.Config{
		Topology: z.Topology, Slots: slots, Ports: z.Ports, Addresses: Published(ListenAddress(z.Topology)), Now: z.Now, Log: z.Log,
	}
	for _, name := range clusters {
		config.Sources = append(config.Sources, serve.Source{
			Cluster: name, Namespace: z.namespace(name), Client: z.Clusters[name].Clientset(), Services: z.Services(name),
		})
	}
	for _, option := range more {
		option(&config)
	}
	return serve.New(ctx, config)
}

const (
	// syncTimeout limits the first reading of all clusters.
	syncTimeout = 30 * time.Second
	// syncQuiet is how long that may take before it is said what is waited for.
	syncQuiet = 2 * time.Second
)

// Begin runs a server until end is called. It returns when the server has read every cluster once.
func (z Zone) Begin(ctx context.Context, server *serve.Server) (end func() error, err error) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- server.Run(ctx) }()
	end = func() error { cancel(); return <-ended }
	if err := z.waitSynced(ctx, server); err != nil {
		return nil, errors.Join(err, end())
	}
	return end, nil
}

func (z Zone) waitSynced(ctx context.Context, server *serve.Server) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	quiet := time.AfterFunc(syncQuiet, func() {
		fmt.Fprintf(z.Narration, "waiting up to %s for the endpoints of all clusters to sync\n", syncTimeout)
	})
	defer quiet.Stop()
	return server.WaitSynced(ctx)
}

// Published returns the addresses of a name server that listens there, if the address to listen on tells them.
func Published(listen string) []netip.Addr {
	address, err := netip.ParseAddrPort(listen)
	if err != nil || !Reachable(address.Addr()) {
		return nil
	}
	return []netip.Addr{address.Addr()}
}

// ListenAddress returns where the topology has this process serve names; empty: nowhere.
func ListenAddress(t *regions.Topology) string {
	for _, p := range t.Spec.DNS.Publish {
		if p.Serve != nil && p.Serve.Listen != "" {
			return p.Serve.Listen
		}
	}
	return ""
}

// Reachable tells whether others may reach this machine by an address.
func Reachable(a netip.Addr) bool {
	return !a.IsUnspecified() && !a.IsLoopback() && !a.IsMulticast() && a.Zone() == ""
}
