package profiletest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// namePrefix starts the name of every scratch deployment and namespace.
const namePrefix = "quorate-test-"

// quorumSize is the smallest number of voters that tolerates the loss of one.
const quorumSize = 3

// scratchSpec derives the scratch topology from the user's.
type scratchSpec struct {
	production *regions.Topology
	cluster    regions.Cluster // as in production
	name       string          // of the deployment and its namespace
	options    Options
	// dnsAddress is the ClusterIP of the scratch DNS server. It is a placeholder until the API server has allocated one.
	dnsAddress netip.Addr
}

// placeholderDNSAddress returns a documentation address (RFC 5737, RFC 3849) in the cluster's primary IP family.
func placeholderDNSAddress(c regions.Cluster) netip.Addr {
	if known := slices.Concat(c.DNSServers, c.PodCIDRs); len(known) > 0 && strings.Contains(known[0], ":") {
		return netip.MustParseAddr("2001:db8::53")
	}
	return netip.MustParseAddr("192.0.2.53")
}

// parse returns the validated scratch topology, with extra replicas added to the scaled pool. It uses the profile that the user has
// approved, and does not read its directory again.
func (s scratchSpec) parse(file string, allowedDirs []string, extra int) (session.TopologyFile, error) {
	topology, err := s.topology(extra)
	if err != nil {
		return session.TopologyFile{}, err
	}
	data, err := load.CanonicalYAML(topology)
	if err != nil {
		return session.TopologyFile{}, err
	}
	parsed, _ := session.ParseTopology(data, file, allowedDirs...) // the problems are reported below, without misleading line numbers
	// One cluster cannot have a layout that the profile requires.
	problems := lists.Filter(parsed.Problems.Errors(), func(p regions.Problem) bool { return p.Code != load.CodeUnsupportedLayout })
	if len(problems) > 0 {
		return parsed, failure.WithHint(failure.InvalidInput(fmt.Errorf("the scratch topology is invalid: %s: %s", problems[0].Path,
			problems[0].Message)), "check the flags of `quorate profile test`. If they are correct, report this bug in quorate")
	}
	parsed.Topology.ProfileSource = s.production.ProfileSource
	return parsed, nil
}

// topology copies only the listed fields, so that a new field cannot connect the scratch deployment to production by default.
func (s scratchSpec) topology(extra int) (*regions.Topology, error) {
	server, err := s.dnsServer()
	if err != nil {
		return nil, err
	}
	from, region := s.production.Spec, s.production.RegionOf(s.cluster.Name)
	publish := []regions.Publisher{{Serve: &regions.ServePublisher{InCluster: server}}}
	spec := regions.Spec{
		Profile: from.Profile, Base: from.Base, Image: s.production.ImageOf(s.cluster), HelperImage: from.HelperImage,
		Advertised: from.Advertised, Container: from.Container, Components: from.Components, Patches: from.Patches,
		DataChecks: from.DataChecks, Membership: from.Membership, Spread: from.Spread, PodSecurity: from.PodSecurity,
		Identity: from.Identity, ReplicaIDVariable: from.ReplicaIDVariable, PeerList: from.PeerList,
		Parameters: from.Parameters, ClientAuthentication: from.ClientAuthentication, Sidecars: map[string]regions.Sidecar{},
		FailoverTimeout: from.FailoverTimeout, SynchronousStandbys: from.SynchronousStandbys, ProfileRevision: from.ProfileRevision,
		LogicalReplication: from.LogicalReplication, MinKubernetesVersion: from.MinKubernetesVersion,
		NonVotingPools: lists.Filter(from.NonVotingPools, s.hasPool), Locality: from.Locality, TLS: s.tls(),
		Survive: regions.Survive{Failure: regions.FailureNone, WhileUpdating: regions.FailureNone, Model: from.Survive.Model},
		// The top-level domain .test is reserved (RFC 6761).
		DNS: regions.DNS{Zone: s.name + ".test", TTL: "1s", Publish: publish},
		Rollout: regions.Rollout{
			Soak: "0s", GateInterval: from.Rollout.GateInterval, Timeout: s.options.Timeout.String(),
		},
		Regions: []regions.Region{{Name: region, Clusters: []regions.Cluster{s.scratchCluster(extra)}}},
	}
	if from.Base == "" {
		spec.Resources = s.production.ResourcesOf(s.cluster)
		spec.Storage = regions.Storage{
			Size: s.options.VolumeSize, ClassName: cmp.Or(s.options.StorageClass, s.production.StorageOf(s.cluster).ClassName),
		}
	}
	for name, sidecar := range from.Sidecars {
		sidecar.Storage = regions.Storage{ClassName: cmp.Or(s.options.StorageClass, sidecar.Storage.ClassName)}
		spec.Sidecars[name] = sidecar
	}
	return &regions.Topology{APIVersion: regions.APIVersion, Kind: regions.Kind, Metadata: regions.Metadata{Name: s.name}, Spec: spec}, nil
}

// tls replaces cert-manager and a user-provided Secret by a CA of the scratch deployment.
func (s scratchSpec) tls() regions.TLS {
	from := s.production.Spec.TLS
	if s.production.MountsCertificates() {
		return regions.TLS{Mode: regions.TLSBuiltin, Certificates: from.Certificates, Services: from.Services}
	}
	return regions.TLS{Mode: from.Mode, Directory: from.Directory, Files: from.Files, Services: from.Services}
}

func (s scratchSpec) dnsServer() (*regions.InClusterServe, error) {
	server := &regions.InClusterServe{Image: s.options.DNSImage, Forwarder: s.options.ForwarderImage}
	if existing := s.production.InClusterDNSServer(); existing != nil {
		server.Image, server.Forwarder = cmp.Or(server.Image, existing.Image), cmp.Or(server.Forwarder, existing.Forwarder)
	}
	if server.Image = cmp.Or(server.Image, s.production.HelperImage()); server.Image == "" || server.Forwarder == "" {
		return nil, failure.WithHint(failure.InvalidInput(errors.New("the test runs its own DNS server, but the topology has no "+
			"in-cluster DNS server whose images it could use")), "pass the quorate image with --dns-image, and a CoreDNS image with "+
			"--forwarder-image")
	}
	return server, nil
}

func (s scratchSpec) scratchCluster(extra int) regions.Cluster {
	from := s.cluster
	c := regions.Cluster{
		Name: from.Name, Context: from.Context, Domain: from.Domain, APIServer: from.APIServer, Zones: from.Zones,
		Components: from.Components, Patches: from.Patches, DNSServers: []string{s.dnsAddress.String()}, PodCIDRs: from.PodCIDRs,
	}
	if len(c.PodCIDRs) == 0 {
		c.PodCIDRs = rangesExcluding(s.dnsAddress)
	}
	if s.production.HasStatefulSetPerZone() {
		c.Zones = c.Zones[:1]
	}
	if s.production.Spec.Base == "" {
		c.Replicas = quorumSize + extra
		return c
	}
	// The StatefulSets of a user base keep their names, although the deployment is renamed.
	c.Pools, c.ReplicaIDBases = s.poolSizes(), from.ReplicaIDBases
	c.Pools[s.scaledPool()] += extra
	if from.ReplicaIDBase != nil {
		c.ReplicaIDBases = map[string]int{s.scaledPool(): *from.ReplicaIDBase}
	}
	return c
}

// productionSizes returns the number of replicas in all clusters, for each pool of the chosen cluster.
func (s scratchSpec) productionSizes() map[string]int {
	sizes := map[string]int{}
	for _, pool := range s.production.Pools(s.cluster) {
		if !s.production.IsReadPool(pool.Name) {
			sizes[pool.Name] = 0
		}
	}
	for _, r := range s.production.Replicas() {
		if _, listed := sizes[r.ID.Pool]; listed {
			sizes[r.ID.Pool]++
		}
	}
	return sizes
}

func (s scratchSpec) hasPool(name string) bool {
	_, listed := s.productionSizes()[name]
	return listed
}

// scaledPool returns the largest voting pool of a user base. The test stops, adds and removes its replicas.
func (s scratchSpec) scaledPool() string {
	sizes := s.productionSizes()
	weight := func(pool string) int {
		if !s.production.IsVotingPool(pool) {
			return -1
		}
		return sizes[pool]
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(sizes)), func(a, b string) int { return weight(a) - weight(b) })
}

func (s scratchSpec) poolSizes() map[string]int {
	sizes := s.productionSizes()
	for pool, size := range sizes {
		sizes[pool] = min(size, quorumSize)
	}
	sizes[s.scaledPool()] = quorumSize
	return sizes
}

// rangesExcluding returns the CIDR ranges that cover all other addresses of the IP family. They stand in for unknown pod CIDRs, which must
// not contain the DNS server's address.
func rangesExcluding(address netip.Addr) []string {
	var ranges []string
	for bit := range address.BitLen() {
		bytes := address.AsSlice()
		bytes[bit/8] ^= 0x80 >> (bit % 8)
		sibling, _ := netip.AddrFromSlice(bytes)
		ranges = append(ranges, netip.PrefixFrom(sibling, bit+1).Masked().String())
	}
	return ranges
}
