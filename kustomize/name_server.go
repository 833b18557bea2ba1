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

	"quorate.dev/quorate/regions"
)

// nameServerTemplates are the manifests of the name server inside a cluster. They are expanded with nameServerValues.
//
//go:embed authority
var nameServerTemplates embed.FS

// nameServerDir is the kustomize directory of the name server in an overlay.
const nameServerDir = "authority"

// The ports inside the name server's pods. The port of the Service is 53.
const (
	nameServerDNSPort    = 1053 // of the forwarder, which pods ask
	nameServerHealthPort = 1055
	forwarderHealthPort  = 8080 // the defaults of CoreDNS
	forwarderReadyPort   = 8181
)

// nameServerStateDir is where the name server's container stores what it knows.
const nameServerStateDir = "/var/lib/quorate"

// NameServerDir returns the kustomize directory of the name server inside the overlay's cluster. It is only rendered if the
// topology has such name servers (Topology.NameServerInCluster).
func (o Overlay) NameServerDir() string { return path.Join(o.Dir, nameServerDir) }

// nameServerValues are the values for the name server's templates.
type nameServerValues struct {
	Header                                  string
	Name, Cluster, Namespace, Zone          string
	Object                                  string // the name of every object
	Record, Credentials                     string // the names of the record and of the Secret
	PodAccount, PriorityClass               string
	OpenShift                               bool  // its namespaces determine the user of the pods
	APIPorts                                []int // of all API servers; none: not known
	CredentialsDir, StateDir, Component     string
	Image, Forwarder                        string
	DNSServers, Families                    []string // the Service's addresses, and the family of each
	PodCIDRs                                []string
	Limited                                 bool     // the forwarder limits its load
	Services                                []string // pool=governing Service, sorted
	Port, DNSPort, HealthPort               int
	ForwarderHealthPort, ForwarderReadyPort int
	Topology                                string // canonical
	Digest                                  string // of the Corefile and of what the topology says about names
}

// renderNameServer writes the name server's directory for one cluster. services has the governing Services by StatefulSet.
func renderNameServer(files map[string][]byte, dir string, t *regions.Topology, c regions.Cluster, services map[string]string) error {
	v, err := newNameServerValues(services, t, c)
	if err != nil {
		return fmt.Errorf("cannot render the in-cluster DNS server: %w", err)
	}
	to := path.Join(dir, nameServerDir)
	if err := expandTemplates(files, nameServerTemplates, nameServerDir, to, v); err != nil {
		return fmt.Errorf("cannot render the in-cluster DNS server: %w", err)
	}
	// The Deployment contains the digest of the Corefile, so that has to be written first.
	if v.Digest, err = nameServerDigest(t, files[path.Join(to, "Corefile")]); err != nil {
		return fmt.Errorf("cannot render the in-cluster DNS server: %w", err)
	}
	if err := expandTemplates(files, nameServerTemplates, nameServerDir, to, v); err != nil {
		return fmt.Errorf("cannot render the in-cluster DNS server: %w", err)
	}
	return nil
}

func newNameServerValues(governing map[string]string, t *regions.Topology, c regions.Cluster) (nameServerValues, error) {
	in := t.NameServerInCluster()
	if len(c.DNSServers) == 0 || len(c.PodCIDRs) == 0 {
		return nameServerValues{}, errors.New("the fields \"dnsServers\" (the server's address) and \"podCIDRs\" (the clients that may " +
			"query it) are required")
	}
	canonical, err := regions.Canonical(t.WithAdditions("", nil)) // it serves names, and reads no files
	if err != nil {
		return nameServerValues{}, err
	}
	services, err := governingServices(governing, t)
	if err != nil {
		return nameServerValues{}, err
	}
	v := nameServerValues{
		Header: baseHeader(t), Name: t.Metadata.Name, Cluster: c.Name, Namespace: c.Namespace, Zone: zoneName(t),
		Object: regions.NameServerName(t.Metadata.Name), Record: regions.RecordName(t.Metadata.Name),
		Credentials: regions.CredentialsName(t.Metadata.Name), CredentialsDir: regions.CredentialsDir, StateDir: nameServerStateDir,
		Component:  regions.NameServerComponent,
		PodAccount: regions.NameServerPodAccount(t.Metadata.Name), PriorityClass: in.PriorityClassName, APIPorts: apiPorts(t),
		Image: in.Image, Forwarder: in.Forwarder, Limited: in.ForwarderLimits == regions.ForwarderLimitsEnabled, DNSServers: c.DNSServers,
		PodCIDRs: c.PodCIDRs, Services: services,
		Port: regions.NameServerPort, DNSPort: nameServerDNSPort, HealthPort: nameServerHealthPort,
		ForwarderHealthPort: forwarderHealthPort, ForwarderReadyPort: forwarderReadyPort,
		Topology: strings.TrimSuffix(string(canonical), "\n"), OpenShift: t.Spec.PodSecurity == regions.PodSecurityOpenShift,
	}
	for _, server := range c.DNSServers {
		family, err := ipFamily(server)
		if err != nil {
			return nameServerValues{}, err
		}
		v.Families = append(v.Families, family)
	}
	return v, nil
}

// apiPorts returns the ports of the API servers of all clusters, sorted. It returns none unless the topology has the address of
// every API server. The usual ports are always included: a policy sees the address behind a Service, which may have another
// port.
func apiPorts(t *regions.Topology) []int {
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

// ipFamily returns the family of an address, as a Service names it.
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

// nameServerDigest changes whenever the name server's pods have to restart: with the Corefile, and with what the topology says
// about names. An image or a volume of the database does not matter.
func nameServerDigest(t *regions.Topology, corefile []byte) (string, error) {
	type cluster struct {
		Name, Namespace string
		Pools           []regions.PoolSize
	}
	type region struct {
		Name     string
		Clusters []cluster
	}
	told := struct {
		Name, Zone, TTL, Corefile string
		Regions                   []region
	}{Name: t.Metadata.Name, Zone: zoneName(t), TTL: t.Spec.DNS.TTL, Corefile: string(corefile)}
	for _, r := range t.Spec.Regions {
		at := region{Name: r.Name}
		for _, c := range r.Clusters {
			at.Clusters = append(at.Clusters, cluster{Name: c.Name, Namespace: c.Namespace, Pools: t.Pools(c)})
		}
		told.Regions = append(told.Regions, at)
	}
	encoded, err := json.Marshal(told)
	if err != nil {
		return "", fmt.Errorf("cannot hash the DNS configuration of %s: %w", t.Metadata.Name, err)
	}
	sum := sha256.Sum256(encoded)
	return "sha256:" + hex.EncodeToString(sum[:]), nil
}

// renderedServices returns the governing Services by StatefulSet, in a base from a profile.
func renderedServices(files map[string][]byte, t *regions.Topology) (map[string]string, error) {
	tree := newBaseTree(nil, "base")
	tree.files = files
	r := newBaseReader(tree)
	r.readDir("base", around{})
	if !t.SetPerZone() {
		return r.services(), asError(r.problems)
	}
	r.readDir("base/statefulset", around{}) // only the overlays name it, once for each zone
	services := r.services()
	for _, c := range t.OrderedClusters() {
		for _, pool := range t.Pools(c) {
			services[pool.Name] = services[t.Metadata.Name]
		}
	}
	return services, asError(r.problems)
}

// governingServices returns the governing Services of the pools of all clusters, as pool=service, sorted. The names are those
// in the base; checkServices notices if a patch of the base changes one.
func governingServices(services map[string]string, t *regions.Topology) ([]string, error) {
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

// checkServices checks that the name server in a cluster's built objects watches the Services that govern the built StatefulSets.
func checkServices(t *regions.Topology, objects []map[string]any) []error {
	var watched []string
	governing := map[string]string{}
	for _, o := range objects {
		name, _ := field(o, "metadata", "name").(string)
		switch {
		case regions.IsKind(o, "StatefulSet"):
			governing[name], _ = field(o, "spec", "serviceName").(string)
		case regions.IsKind(o, "Deployment") && name == regions.NameServerName(t.Metadata.Name):
			watched = serviceArguments(o)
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

func serviceArguments(deployment map[string]any) []string {
	var out []string
	for _, c := range containers(deployment) {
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
