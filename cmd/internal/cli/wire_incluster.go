package cli

import (
	"context"
	"net"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// inClusterTimeout limits each API request of the in-cluster DNS server, so that it retries soon after a network partition.
const inClusterTimeout = 5 * time.Second

// insideListeners holds the in-cluster DNS server's listeners, and its credentials for the other clusters.
type insideListeners struct {
	address string       // of the DNS listener
	health  net.Listener // nil if health endpoints are disabled
	mounted *kube.Mounted
	renewal *kube.Renewal // renews the tokens in credentials
}

// insider creates the in-cluster DNS server and binds its addresses.
func (a serveCmd) insider(ctx context.Context, t *regions.Topology, o inClusterOptions) (*nameservers.Insider, insideListeners, error) {
	options := kube.Options{Version: Version, Logger: a.log, RequestTimeout: inClusterTimeout}
	own, err := a.ownCluster(t, o.cluster, options)
	if err != nil {
		return nil, insideListeners{}, err
	}
	ways, mounted := o.ways(t, own, options)
	in := &nameservers.Insider{Topology: t, Own: o.cluster, Ways: ways, Now: a.now}
	self, _ := t.ClusterByName(o.cluster)
	config := serve.Config{
		Topology: t, Slots: regions.Slots(t, nil), SeedsUnknown: true, Sources: o.sources(t, ways), Now: a.now, Log: a.log,
		Shared: kube.NewSharedState(own, o.credentials, t.Metadata.Name, self.Namespace),
	}
	if err := o.standing.configure(t, a.log, &config); err != nil {
		return nil, insideListeners{}, err
	}
	if in.Server, err = serve.New(ctx, config); err != nil {
		return nil, insideListeners{}, err
	}
	in.Slots = nameservers.NewRecordedSlots(t, func(cluster string) nameservers.Way { return ways[cluster] }, in.Server, a.now, a.log)
	out := insideListeners{mounted: mounted, renewal: a.renewal(t, own, self, mounted)}
	if out.address, out.health, err = listen(ctx, in.Server, t.Spec.DNS.Zone, o.listen, o.health); err != nil {
		return nil, insideListeners{}, err
	}
	return in, out, nil
}

// sources returns the clusters to watch, omitting those for which no headless Service is known.
func (o inClusterOptions) sources(t *regions.Topology, ways map[string]nameservers.Way) (out []serve.Source) {
	for _, c := range t.OrderedClusters() {
		source := serve.Source{Cluster: c.Name, Namespace: c.Namespace, Connector: ways[c.Name], Services: map[string]string{}}
		for _, pool := range t.Pools(c) {
			if service := o.services[pool.Name]; service != "" {
				source.Services[pool.Name] = service
			}
		}
		if len(source.Services) > 0 {
			out = append(out, source)
		}
	}
	return out
}

// renewal returns the task that renews the mounted tokens before they expire.
func (a serveCmd) renewal(t *regions.Topology, own *kube.Cluster, self regions.Cluster, mounted *kube.Mounted) *kube.Renewal {
	scope := kube.RenewalScope{Deployment: t.Metadata.Name, Namespace: self.Namespace, Namespaces: map[string]string{}, Now: a.now}
	for _, c := range t.OrderedClusters() {
		if c.Name != self.Name {
			scope.Namespaces[c.Name] = c.Namespace
		}
	}
	return kube.NewRenewal(own, mounted, scope)
}

// ways returns a connector for each cluster. Remote clusters use the mounted credentials.
func (o inClusterOptions) ways(t *regions.Topology, own *kube.Cluster, options kube.Options) (map[string]nameservers.Way, *kube.Mounted) {
	var others []string
	for _, c := range t.OrderedClusters() {
		if c.Name != o.cluster {
			others = append(others, c.Name)
		}
	}
	mounted := kube.OpenMounted(o.credentials, others, options)
	ways := map[string]nameservers.Way{o.cluster: func() (nameservers.NameSource, <-chan struct{}, error) { return own, nil, nil }}
	for _, name := range others {
		ways[name] = func() (nameservers.NameSource, <-chan struct{}, error) { return mounted.Cluster(name) }
	}
	return ways, mounted
}

// ownCluster connects to the cluster in which this process runs, with the pod's ServiceAccount or, if set, with --kubeconfig.
func (a serveCmd) ownCluster(t *regions.Topology, name string, options kube.Options) (*kube.Cluster, error) {
	kubeconfig := a.settings.GetString("kubeconfig")
	if kubeconfig == "" {
		own, err := kube.InCluster(name, options)
		return own, advise(err, "run the command in a pod of the cluster named by --in-cluster, or pass --kubeconfig")
	}
	c, _ := t.ClusterByName(name)
	clusters, err := kube.Open(kubeconfig, map[string]string{name: c.Context}, options)
	if err != nil {
		return nil, failure.Invalid(err)
	}
	return clusters[name], nil
}
