package state

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"sigs.k8s.io/yaml"
)

// UpRequest holds the options of `sandbox up`. It is also the schema of the YAML file for --config.
type UpRequest struct {
	Clusters        []RequestedCluster `json:"clusters"`
	Kubernetes      string             `json:"kubernetes,omitempty"` // as for `up --kubernetes`
	FeatureGates    string             `json:"featureGates,omitempty"`
	Runtime         string             `json:"runtime,omitempty"` // RuntimeSimulated (default) or RuntimeContainers
	Nodes           int                `json:"nodes,omitempty"`   // per cluster, default 1; containers runtime only
	NetworkPolicies bool               `json:"networkPolicies,omitempty"`
	DualStack       bool               `json:"dualStack,omitempty"`    // containers runtime only
	PodNetwork      string             `json:"podNetwork,omitempty"`   // containers runtime only
	LoadBalancer    string             `json:"loadBalancer,omitempty"` // containers runtime only
}

// RequestedCluster is one cluster of an UpRequest. Zones default to <region>-a, <region>-b, and so on.
type RequestedCluster struct {
	Name         string   `json:"name"`
	Region       string   `json:"region"`
	Zones        []string `json:"zones,omitempty"`
	NodesPerZone int      `json:"nodesPerZone,omitempty"`
}

// These limits prevent overlapping CIDRs and catch mistyped numbers.
const (
	maxClusters     = 32
	maxZones        = 26
	maxNodesPerZone = 200
)

// ReadUpRequest reads an UpRequest from a YAML file, and rejects unknown fields.
func ReadUpRequest(path string) (UpRequest, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return UpRequest{}, fmt.Errorf("cannot read the sandbox configuration file: %w", err)
	}
	var request UpRequest
	if err := yaml.UnmarshalStrict(data, &request); err != nil {
		return UpRequest{}, fmt.Errorf("invalid sandbox configuration file %s: %w", path, err)
	}
	return request, nil
}

// ParseClusterFlag parses NAME=REGION or NAME=REGION:ZONE,ZONE,…
func ParseClusterFlag(text string) (RequestedCluster, error) {
	name, location, ok := strings.Cut(text, "=")
	region, zones, hasZones := strings.Cut(location, ":")
	if !ok || name == "" || region == "" || (hasZones && zones == "") {
		return RequestedCluster{}, fmt.Errorf("cluster %q: expected NAME=REGION or NAME=REGION:ZONE,ZONE,…, such as use1=us-east1", text)
	}
	cluster := RequestedCluster{Name: name, Region: region}
	if hasZones {
		cluster.Zones = strings.Split(zones, ",")
	}
	return cluster, nil
}

// ToSpec converts the request to the spec of the named sandbox, without ports, and reports all validation errors at once. Cluster i gets
// the CIDRs 10.(64+i).0.0/16 for pods, 10.(128+i).0.0/16 for Services and 10.(192+i).0.0/16 for nodes.
func (r UpRequest) ToSpec(name string, zonesPerRegion, nodesPerZone int) (*Spec, error) {
	spec := &Spec{Name: name, Kubernetes: r.Kubernetes, FeatureGates: r.FeatureGates}
	var problems error
	if len(r.Clusters) == 0 || len(r.Clusters) > maxClusters {
		problems = errors.Join(problems, fmt.Errorf("a sandbox must have 1 to %d clusters, got %d", maxClusters, len(r.Clusters)))
	}
	seen := map[string]bool{}
	for i, requested := range r.Clusters {
		cluster, err := requested.defaultAndValidate(i, zonesPerRegion, nodesPerZone)
		if err != nil {
			problems = errors.Join(problems, err)
			continue
		}
		if seen[cluster.Name] {
			problems = errors.Join(problems, fmt.Errorf("cluster %q is specified twice", cluster.Name))
		}
		seen[cluster.Name] = true
		spec.Clusters = append(spec.Clusters, cluster)
	}
	return spec, errors.Join(problems, r.applyRuntimeOptions(spec), r.applyNetworkOptions(spec))
}

// defaultAndValidate returns the cluster with defaults applied. Its index i determines its CIDRs.
func (c RequestedCluster) defaultAndValidate(i, zonesPerRegion, nodesPerZone int) (Cluster, error) {
	if !namePattern.MatchString(c.Name) || !namePattern.MatchString(c.Region) {
		return Cluster{}, fmt.Errorf("cluster %q in region %q: names must consist of lower-case letters, digits and '-', at most 32 "+
			"characters", c.Name, c.Region)
	}
	c.NodesPerZone = cmp.Or(c.NodesPerZone, nodesPerZone)
	if c.NodesPerZone < 1 || c.NodesPerZone > maxNodesPerZone {
		return Cluster{}, fmt.Errorf("cluster %q: a zone must have 1 to %d nodes, got %d", c.Name, maxNodesPerZone, c.NodesPerZone)
	}
	if len(c.Zones) == 0 {
		if zonesPerRegion < 1 || zonesPerRegion > maxZones {
			return Cluster{}, fmt.Errorf("cluster %q: a region must have 1 to %d zones, got %d", c.Name, maxZones, zonesPerRegion)
		}
		for z := range zonesPerRegion {
			c.Zones = append(c.Zones, fmt.Sprintf("%s-%c", c.Region, 'a'+z))
		}
	}
	seen := map[string]bool{}
	for _, zone := range c.Zones {
		if len(zone) > 63 || !availabilityZonePattern.MatchString(zone) || seen[zone] {
			return Cluster{}, fmt.Errorf("cluster %q: zone %q is not a valid label value, or is listed twice", c.Name, zone)
		}
		seen[zone] = true
	}
	return Cluster{
		Name: c.Name, Region: c.Region, Zones: c.Zones, NodesPerZone: c.NodesPerZone,
		PodCIDR: privateSlash16CIDR(64 + i), ServiceCIDR: privateSlash16CIDR(128 + i), NodeCIDR: privateSlash16CIDR(192 + i),
	}, nil
}

// privateSlash16CIDR returns 10.n.0.0/16.
func privateSlash16CIDR(n int) string {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(n), 0, 0}), 16).String()
}
