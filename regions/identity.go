package regions

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// The values of spec.identity and spec.replicaIDVariable.
const (
	IdentityEnabled  = "enabled"
	IdentityDisabled = "disabled"
)

// IdentityVolume is the pod volume of the identity ConfigMap.
const IdentityVolume = "quorate-identity"

// PeerListKey is the key of the identity ConfigMap that has the peer list, one entry per line.
const PeerListKey = "peers"

// ReplicaIDBlockSize is the number of IDs that a pool can use with the variable QUORATE_REPLICA_ID. Kubernetes can concatenate variables
// but cannot add them, so the ordinal must be the ID's last digit.
const ReplicaIDBlockSize = 10

// IdentityConfigMapName returns the name of the ConfigMap with the replica IDs and the peer list. Changing it restarts no pod.
func IdentityConfigMapName(deployment string) string {
	return StateConfigMapName(deployment) + "-identity"
}

// GeneratedSecretName returns the name of the Secret with the profile's generatedSecrets.
func GeneratedSecretName(deployment string) string {
	return StateConfigMapName(deployment) + "-generated"
}

// HasIdentity reports whether quorate adds identity variables and files to the user's own manifests.
func (t *Topology) HasIdentity() bool { return t.Spec.Identity == IdentityEnabled }

// HasReplicaIDVariable reports whether the replicas get their ID in an environment variable, and not only in a file.
func (t *Topology) HasReplicaIDVariable() bool {
	return t.HasIdentity() && t.Spec.ReplicaIDVariable != IdentityDisabled
}

// ReplicaIDBaseOf returns the ID of a pool's first replica, or false if the cluster sets none.
func (c Cluster) ReplicaIDBaseOf(pool string) (int, bool) {
	if len(c.Pools) == 0 && c.ReplicaIDBase != nil {
		return *c.ReplicaIDBase, true
	}
	base, found := c.ReplicaIDBases[pool]
	return base, found
}

// NumericID returns a replica's integer ID, which is unique across all clusters. The ordinal may exceed the declared replica count, as
// that of a replica that is being removed does. It returns false without spec.identity.
func (t *Topology) NumericID(id ReplicaID) (int, bool) {
	c, _ := t.ClusterByName(id.Cluster)
	base, found := c.ReplicaIDBaseOf(id.Pool)
	if !found || !t.HasIdentity() {
		return 0, false
	}
	return base + id.Ordinal, true
}

// ExpandReplicaID replaces {id} in text with a replica's numeric ID, if it has one.
func (t *Topology) ExpandReplicaID(text string, id ReplicaID) string {
	number, found := t.NumericID(id)
	if !found {
		return text
	}
	return strings.ReplaceAll(text, "{id}", strconv.Itoa(number))
}

// PeerEntries returns the entries of the peer list, ordered by replica ID, and the separator that joins them on one line.
func (t *Topology) PeerEntries() (entries []string, separator string) {
	facts, own := t.ProfileFacts(), cmp.Or(t.Spec.PeerList, &PeerList{})
	format := cmp.Or(own.Entry, facts.Identity.PeerList.Entry, "{id}={host}")
	type peer struct {
		id    int
		entry string
	}
	var peers []peer
	for _, r := range WithoutRemovedClusters(t).Replicas() {
		id, found := t.NumericID(r.ID)
		if !found || len(own.Pools) > 0 && !slices.Contains(own.Pools, r.ID.Pool) {
			continue
		}
		peers = append(peers, peer{id, strings.NewReplacer(
			"{id}", strconv.Itoa(id), "{host}", r.ID.Pod()+"."+r.ID.Cluster+"."+t.Spec.DNS.Zone, "{pod}", r.ID.Pod(),
			"{cluster}", r.ID.Cluster, "{region}", r.Region, "{port}", strconv.Itoa(facts.SeedPort),
		).Replace(format)})
	}
	slices.SortFunc(peers, func(a, b peer) int { return cmp.Compare(a.id, b.id) })
	return lists.Map(peers, func(p peer) string { return p.entry }), cmp.Or(own.Separator, facts.Identity.PeerList.Separator, ",")
}
