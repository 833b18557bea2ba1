package dns

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Length limits of a name in presentation form, without the trailing dot (RFC 1035 §2.3.4: 63 octets per label, 255 on the wire).
const (
	MaxLabel = 63
	MaxName  = 253
)

// Name is a DNS name that a deployment should have, even if it has no address yet.
type Name struct {
	Name     string              // canonical
	Replicas []regions.ReplicaID // the replicas that the name resolves to, sorted
}

// Clusters returns the sorted clusters of the name's replicas.
func (n Name) Clusters() []string {
	clusters := lists.Map(n.Replicas, func(id regions.ReplicaID) string { return id.Cluster })
	return lists.SortedUnique(clusters)
}

// Canonical returns the name with a trailing dot and with ASCII letters in lower case (RFC 4343). Names are stored and compared in this
// form.
func Canonical(name string) string {
	if !strings.HasSuffix(name, ".") {
		name += "."
	}
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, name)
}

// ReplicaName returns a replica's stable name, <pod>.<cluster>.<zone>.
func ReplicaName(t *regions.Topology, id regions.ReplicaID) string {
	return replicaName(t.Spec.DNS.Zone, id)
}

func replicaName(zone string, id regions.ReplicaID) string {
	return Canonical(id.Pod() + "." + id.Cluster + "." + zone)
}

// ClusterName returns the name for all members of a cluster, <cluster>.<zone>.
func ClusterName(zone, cluster string) string { return Canonical(cluster + "." + zone) }

// RegionName returns the name for all members of a region, <region>.<zone>.
func RegionName(zone, region string) string { return Canonical(region + "." + zone) }

// SeedName returns the name of seed i, join-<i>.<zone>.
func SeedName(zone string, i int) string { return Canonical("join-" + strconv.Itoa(i) + "." + zone) }

// Names returns all names for the topology and its seeds (in order), sorted, including those without an address.
func Names(t *regions.Topology, seeds []regions.ReplicaID) []Name {
	return namesForReplicas(t, seeds, declaredReplicas(t))
}

func declaredReplicas(t *regions.Topology) []regions.ReplicaID {
	replicas := t.Replicas()
	ids := make([]regions.ReplicaID, len(replicas))
	for i, r := range replicas {
		ids[i] = r.ID
	}
	return ids
}

func namesForReplicas(t *regions.Topology, seeds, replicas []regions.ReplicaID) []Name {
	zone := t.Spec.DNS.Zone
	replicasByName := map[string][]regions.ReplicaID{}
	add := func(name string, ids ...regions.ReplicaID) {
		replicasByName[name] = append(replicasByName[name], ids...)
	}
	regionOf := map[string]string{}
	for _, r := range t.Spec.Regions {
		add(RegionName(zone, r.Name))
		for _, c := range r.Clusters {
			add(ClusterName(zone, c.Name))
			regionOf[c.Name] = r.Name
		}
	}
	for _, id := range replicas {
		if add(ReplicaName(t, id), id); t.IsReadPool(id.Pool) {
			continue // a client of these names may need the leader
		}
		add(ClusterName(zone, id.Cluster), id)
		add(RegionName(zone, regionOf[id.Cluster]), id)
	}
	for i, id := range seeds {
		add(SeedName(zone, i), id)
	}
	return sortedNames(replicasByName)
}

func sortedNames(replicasByName map[string][]regions.ReplicaID) []Name {
	names := make([]Name, 0, len(replicasByName))
	for name, ids := range replicasByName {
		slices.SortFunc(ids, regions.ReplicaID.Compare)
		names = append(names, Name{Name: name, Replicas: slices.Compact(ids)})
	}
	slices.SortFunc(names, func(a, b Name) int { return strings.Compare(a.Name, b.Name) })
	return names
}

// CheckNames returns the CheckName errors of all names.
func CheckNames(names []Name) error {
	var problems *multierror.Error
	for _, n := range names {
		problems = multierror.Append(problems, CheckName(n.Name))
	}
	return problems.ErrorOrNil()
}

// CheckName returns an error if a name cannot be published: it exceeds a length limit, has an empty label, or has characters other than
// letters, digits, inner hyphens (RFC 1123 §2.1) and a label's leading underscore (RFC 8552). Wildcards are rejected because they would
// turn a missing name into a wrong answer.
func CheckName(name string) error {
	bare := strings.TrimSuffix(name, ".")
	if len(bare) > MaxName {
		return fmt.Errorf("DNS name %s has %d characters, but the limit is %d (RFC 1035 §2.3.4): use a shorter DNS zone, cluster or "+
			"deployment name", name, len(bare), MaxName)
	}
	for label := range strings.SplitSeq(bare, ".") {
		if err := checkLabel(label); err != nil {
			return fmt.Errorf("DNS name %s: %w", name, err)
		}
	}
	return nil
}

func checkLabel(label string) error {
	switch {
	case label == "":
		return errors.New("a label is empty")
	case len(label) > MaxLabel:
		return fmt.Errorf("label %q has %d characters, but the limit is %d (RFC 1035 §2.3.4)", label, len(label), MaxLabel)
	case strings.HasPrefix(label, "-") || strings.HasSuffix(label, "-"):
		return fmt.Errorf("label %q begins or ends with a hyphen (RFC 1123 §2.1)", label)
	}
	for i, r := range label {
		letter := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-'
		if !letter && (r != '_' || i != 0) {
			return fmt.Errorf("label %q contains %q; host names may only contain letters, digits and hyphens (RFC 1123 §2.1)", label, r)
		}
	}
	return nil
}
