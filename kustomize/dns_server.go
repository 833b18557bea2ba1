package kustomize

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// dnsServerTemplates are the manifests of the in-cluster DNS server. They are executed with dnsServerValues.
//
//go:embed authority
var dnsServerTemplates embed.FS

// dnsServerDir is the DNS server's kustomize directory in an overlay.
const dnsServerDir = "authority"

// Container ports of the DNS server's pods. The Service port is 53.
const (
	forwarderDNSPort    = 1053 // receives the pods' queries
	dnsServerHealthPort = 1055
	forwarderHealthPort = 8080 // CoreDNS defaults
	forwarderReadyPort  = 8181
)

const dnsServerStateDir = "/var/lib/quorate"

// NameServerDir returns the kustomize directory of the overlay's DNS server. It is only rendered if the topology has in-cluster DNS
// servers.
func (o Overlay) NameServerDir() string { return path.Join(o.Dir, dnsServerDir) }

// dnsServerValues are the values of the DNS server's templates, which access the fields by name.
type dnsServerValues struct {
	Header                                  string
	Name, Cluster, Namespace, Zone          string
	Object                                  string // the name of every object
	StateConfigMap, Credentials             string // the names of the state ConfigMap and the Secret
	PodAccount, PriorityClass               string
	OpenShift                               bool  // the namespace assigns the pods' UID
	SleepsWithCommand                       bool  // instead of preStop.sleep
	APIPorts                                []int // empty if unknown
	CredentialsDir, StateDir, Component     string
	Image, Forwarder                        string
	DNSServers, Families                    []string // the Service's addresses, and the family of each
	ClientCIDRs                             []string // the cluster's pod and node ranges
	LoadBalancerRole                        string   // the Role for watching Services; empty if the topology has no load balancers
	RemoteAccounts                          []string // the ServiceAccounts that are bound to it
	Limited, Sheds                          bool     // the forwarder limits its concurrent queries, and drops excess ones
	Services                                []string // pool=governing Service, sorted
	SRVPorts                                []string // name=port, sorted; only for a profile from a directory
	Port, DNSPort, HealthPort               int
	ForwarderHealthPort, ForwarderReadyPort int
	Topology                                string // in canonical form
	Digest                                  string // see dnsServerConfigDigest
}

// renderDNSServer writes the DNS server's directory for one cluster.
func renderDNSServer(files map[string][]byte, dir string, t *regions.Topology, c regions.Cluster, shared templateValues) error {
	v, err := newDNSServerValues(shared, t, c)
	if err != nil {
		return fmt.Errorf("cannot render the in-cluster DNS server: %w", err)
	}
	to := path.Join(dir, dnsServerDir)
	if err := renderTemplateDir(files, dnsServerTemplates, dnsServerDir, to, v); err != nil {
		return fmt.Errorf("cannot render the in-cluster DNS server: %w", err)
	}
	// The Deployment contains the digest of the Corefile, so the templates are executed twice.
	if v.Digest, err = dnsServerConfigDigest(t, files[path.Join(to, "Corefile")]); err != nil {
		return fmt.Errorf("cannot render the in-cluster DNS server: %w", err)
	}
	if err := renderTemplateDir(files, dnsServerTemplates, dnsServerDir, to, v); err != nil {
		return fmt.Errorf("cannot render the in-cluster DNS server: %w", err)
	}
	return nil
}

// shedPluginSince is the first CoreDNS release with the plugin shed. Earlier ones exit if the Corefile names it.
const shedPluginSince = "v1.14.7"

// hasShedPlugin assumes the plugin in an image without a version tag only if the topology has asked for the limits.
func hasShedPlugin(config regions.InClusterServe) bool {
	if profiles.ImageVersion(config.Forwarder) == "" {
		return config.ForwarderLimits == regions.ForwarderLimitsEnabled
	}
	return imageVersionAtLeast(shedPluginSince, config.Forwarder)
}

// servedTopology returns the topology that the DNS servers read, in canonical form.
func servedTopology(t *regions.Topology) ([]byte, error) {
	served := *t.WithCustomizations("", nil) // the DNS server needs no patches or components
	// An older DNS server would reject these fields.
	served.Spec.HelperImage, served.Spec.PreferredLeaderRegions, served.Spec.MinKubernetesVersion = "", nil, ""
	// Changing these leaves the DNS server alone.
	served.Spec.Parameters, served.Spec.ClientAuthentication, served.Spec.Archive, served.Spec.Endpoints = nil, nil, nil, nil
	served.Spec.FailoverTimeout, served.Spec.SynchronousStandbys, served.Spec.ProfileRevision = "", 0, 0
	served.Spec.ReadReplicaResources, served.Spec.LogicalReplication, served.Spec.EvictionWebhook = regions.Resources{}, "", nil
	served.Spec.Schedules, served.Spec.Monitor = nil, nil
	for _, region := range served.Spec.Regions {
		for i := range region.Clusters { // it serves the name of every pod in a pool that it knows
			region.Clusters[i].ReadReplicas = min(region.Clusters[i].ReadReplicas, 1)
		}
	}
	return load.CanonicalYAML(&served)
}

func newDNSServerValues(shared templateValues, t *regions.Topology, c regions.Cluster) (dnsServerValues, error) {
	config := t.InClusterDNSServer()
	if len(c.DNSServers) == 0 || len(c.PodCIDRs) == 0 {
		return dnsServerValues{}, errors.New("the fields \"dnsServers\" (the server's address) and \"podCIDRs\" (the clients that may " +
			"query it) are required")
	}
	canonical, err := shared.servedTopology()
	if err != nil {
		return dnsServerValues{}, err
	}
	services, err := poolServicePairs(shared.governingServices, t)
	if err != nil {
		return dnsServerValues{}, err
	}
	v := dnsServerValues{
		Header: generatedFileHeader(t), Name: t.Metadata.Name, Cluster: c.Name, Namespace: c.Namespace, Zone: normalizedDNSZone(t),
		Object: regions.DNSServerName(t.Metadata.Name), StateConfigMap: regions.StateConfigMapName(t.Metadata.Name),
		Credentials: regions.CredentialsSecretName(t.Metadata.Name), CredentialsDir: regions.CredentialsDir, StateDir: dnsServerStateDir,
		Component:  regions.DNSServerComponent,
		PodAccount: regions.DNSServerPodAccount(t.Metadata.Name), PriorityClass: config.PriorityClassName, APIPorts: apiServerPorts(t),
		Image: config.Image, Forwarder: config.Forwarder, Limited: t.HasForwarderLimits(c.Name),
		Sheds:       t.HasForwarderLimits(c.Name) && hasShedPlugin(*config),
		DNSServers:  c.DNSServers,
		ClientCIDRs: slices.Concat(c.PodCIDRs, c.NodeCIDRs), Services: services,
		Port: regions.DNSServerPort, DNSPort: forwarderDNSPort, HealthPort: dnsServerHealthPort,
		ForwarderHealthPort: forwarderHealthPort, ForwarderReadyPort: forwarderReadyPort,
		Topology: strings.TrimSuffix(string(canonical), "\n"), OpenShift: t.Spec.PodSecurity == regions.PodSecurityOpenShift,
		SleepsWithCommand: regions.RejectsPreStopSleep(t.Spec.MinKubernetesVersion),
	}
	if t.MayHaveLoadBalancers() {
		v.LoadBalancerRole, v.RemoteAccounts = v.Object+"-load-balancers", remoteDNSAccounts(t, c)
	}
	if source := t.ProfileSource; source != nil {
		for _, name := range slices.Sorted(maps.Keys(source.Profile.Ports)) {
			v.SRVPorts = append(v.SRVPorts, name+"="+strconv.Itoa(source.Profile.Ports[name]))
		}
	}
	for _, server := range c.DNSServers {
		family, err := ipFamily(server)
		if err != nil {
			return dnsServerValues{}, err
		}
		v.Families = append(v.Families, family)
	}
	return v, nil
}

// remoteDNSAccounts returns the ServiceAccounts with which the DNS servers of other clusters watch this one. The overlay binds them by
// name, so a mode switch needs no new tokens and also works with GitOps. A subject that does not exist yet has no effect.
func remoteDNSAccounts(t *regions.Topology, local regions.Cluster) []string {
	accounts := []string{regions.DNSServerName(t.Metadata.Name)}
	for _, c := range t.OrderedClusters() {
		if c.Name != local.Name {
			accounts = append(accounts, regions.PerClusterDNSAccount(t.Metadata.Name, c.Name))
		}
	}
	slices.Sort(accounts)
	return accounts
}

// apiServerPorts returns the sorted ports of all API servers, or nil unless the topology has every address. It always includes 443 and
// 6443, because a NetworkPolicy sees the endpoint behind a Service, whose port may differ.
func apiServerPorts(t *regions.Topology) []int {
	ports := []int{443, 6443}
	for _, c := range t.OrderedClusters() {
		server, err := url.Parse(c.APIServer)
		if err != nil || c.APIServer == "" {
			return nil
		}
		if port, err := strconv.Atoi(server.Port()); err == nil {
			ports = append(ports, port)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// ipFamily returns the Service IP family of an address.
func ipFamily(address string) (string, error) {
	ip, err := netip.ParseAddr(address)
	switch {
	case err != nil:
		return "", fmt.Errorf("dnsServers: %q is not an IP address", address)
	case ip.Unmap().Is4():
		return "IPv4", nil
	}
	return "IPv6", nil
}

// dnsServerConfigDigest changes whenever the DNS server's pods must restart: with the Corefile, the topology's DNS records and the network
// mode, but not with the database's image or storage.
func dnsServerConfigDigest(t *regions.Topology, corefile []byte) (string, error) {
	// The keys and their order are fixed: other bytes would restart every DNS server.
	type pool struct {
		Name     string `json:"Name"`
		Zone     string `json:"Zone,omitempty"`
		Replicas int    `json:"Replicas"`
	}
	type cluster struct {
		Name      string `json:"Name"`
		Namespace string `json:"Namespace"`
		Pools     []pool `json:"Pools"`
	}
	type region struct {
		Name     string    `json:"Name"`
		Clusters []cluster `json:"Clusters"`
	}
	type network struct {
		Mode                string `json:"Mode"`
		LoadBalancers       bool   `json:"LoadBalancers"`
		OverlappingPodCIDRs bool   `json:"OverlappingPodCIDRs"`
	}
	config := struct {
		Name     string   `json:"Name"`
		Zone     string   `json:"Zone"`
		TTL      string   `json:"TTL"`
		Corefile string   `json:"Corefile"`
		Regions  []region `json:"Regions"`
		Network  *network `json:"Network,omitempty"` // nil for a flat network without load balancers
	}{Name: t.Metadata.Name, Zone: normalizedDNSZone(t), TTL: t.Spec.DNS.TTL, Corefile: string(corefile)}
	if t.MayHaveLoadBalancers() || t.UsesHostNetwork() {
		config.Network = &network{t.Spec.Network.Mode, t.MayHaveLoadBalancers(), t.HasOverlappingPodCIDRs()}
	}
	for _, r := range t.Spec.Regions {
		entry := region{Name: r.Name}
		for _, c := range r.Clusters {
			c.ReadReplicas = min(c.ReadReplicas, 1)
			var pools []pool
			for _, p := range t.Pools(c) {
				pools = append(pools, pool(p))
			}
			entry.Clusters = append(entry.Clusters, cluster{Name: c.Name, Namespace: c.Namespace, Pools: pools})
		}
		config.Regions = append(config.Regions, entry)
	}
	encoded, err := json.Marshal(config)
	if err != nil {
		return "", fmt.Errorf("cannot hash the DNS configuration of %s: %w", t.Metadata.Name, err)
	}
	sum := sha256.Sum256(encoded)
	return "sha256:" + hex.EncodeToString(sum[:]), nil
}

// profileGoverningServices returns the governing Service of each StatefulSet in a built-in base.
func profileGoverningServices(files map[string][]byte, t *regions.Topology) (map[string]string, error) {
	tree := newBaseFileTree(nil, "base")
	tree.files = files
	r := newBaseReader(tree)
	r.readDir("base", inheritedSettings{})
	if t.HasStatefulSetPerZone() {
		r.readDir("base/statefulset", inheritedSettings{}) // only included by the overlays, once per zone
	}
	services := r.servicesByStatefulSet()
	for _, pool := range t.PoolNames() {
		if services[pool] = services[t.Metadata.Name]; t.IsReadPool(pool) {
			services[pool] = pool
		}
	}
	return services, asError(r.problems)
}

// poolServicePairs returns pool=service for all pools, sorted. The names come from the base; checkWatchedServices detects a patch that
// changes one.
func poolServicePairs(services map[string]string, t *regions.Topology) ([]string, error) {
	pools := map[string]bool{}
	for _, c := range t.OrderedClusters() {
		for _, pool := range t.Pools(c) {
			pools[pool.Name] = true
		}
	}
	var out []string
	var all *multierror.Error
	for _, pool := range slices.Sorted(maps.Keys(pools)) {
		if services[pool] == "" {
			all = multierror.Append(all, fmt.Errorf("StatefulSet %s has no governing Service (spec.serviceName), so its pods get no DNS "+
				"records. Add a headless Service to spec.base, and set spec.serviceName to its name", pool))
			continue
		}
		out = append(out, pool+"="+services[pool])
	}
	return out, asError(all)
}

// checkWatchedServices checks that the built DNS server watches the governing Services of the built StatefulSets.
func checkWatchedServices(t *regions.Topology, objects []map[string]any) []error {
	var watched []string
	governing := map[string]string{}
	for _, o := range objects {
		name, _ := nestedField(o, "metadata", "name").(string)
		switch {
		case regions.IsKind(o, "StatefulSet"):
			governing[name], _ = nestedField(o, "spec", "serviceName").(string)
		case regions.IsKind(o, "Deployment") && name == regions.DNSServerName(t.Metadata.Name):
			watched = watchedServiceArgs(o)
		}
	}
	var errs []error
	for _, pair := range watched {
		pool, service, _ := strings.Cut(pair, "=")
		if built, ok := governing[pool]; ok && built != service {
			errs = append(errs, fmt.Errorf("StatefulSet %s has serviceName %q after patching, but the in-cluster DNS server would still "+
				"look for pods behind Service %q. Set serviceName in the manifest in spec.base, not in a patch", pool, built, service))
		}
	}
	return errs
}

func watchedServiceArgs(deployment map[string]any) []string {
	var out []string
	for _, c := range podContainers(deployment) {
		args, _ := c["args"].([]any)
		for _, a := range args {
			text, _ := a.(string)
			if pair, ok := strings.CutPrefix(text, "--service="); ok {
				out = append(out, pair)
			}
		}
	}
	return out
}
