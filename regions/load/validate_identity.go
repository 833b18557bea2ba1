package load

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// The problem codes of spec.identity.
const (
	codeIdentityRequired      = "identity-required"
	codeMissingReplicaIDBase  = "missing-replica-id-base"
	codeInvalidReplicaID      = "invalid-replica-id"
	codeOverlappingReplicaIDs = "overlapping-replica-ids"
	codeInvalidPeerList       = "invalid-peer-list"
)

func identityCodeDocs() []CodeDoc {
	return []CodeDoc{
		{codeIdentityRequired, regions.SeverityError, "the profile or a field requires `identity: enabled`"},
		{codeMissingReplicaIDBase, regions.SeverityError, "identity is enabled, but a cluster or pool has no replica ID base"},
		{
			codeInvalidReplicaID, regions.SeverityError,
			"a replica ID is outside the profile's range, or cannot be expressed as the variable " +
				"QUORATE_REPLICA_ID",
		},
		{codeOverlappingReplicaIDs, regions.SeverityError, "two replicas would have the same ID"},
		{codeInvalidPeerList, regions.SeverityError, "peerList has an invalid entry, separator or pool, or the list is too long"},
	}
}

// maxPeerListBytes keeps QUORATE_PEERS below Linux's limit of 128 KiB for one variable (MAX_ARG_STRLEN).
const maxPeerListBytes = 120 << 10

// identityValidator checks spec.identity, the replica IDs and the peer list.
type identityValidator struct{ validator }

func (c identityValidator) validate() {
	const path = "spec.identity"
	s, facts := c.t.Spec, c.t.ProfileFacts()
	c.validateEnum(path, s.Identity, identityModes())
	c.validateEnum("spec.replicaIDVariable", s.ReplicaIDVariable, identityModes())
	switch {
	case !c.t.HasIdentity():
		c.validateWithoutIdentity()
	case facts.HasBuiltinManifests():
		c.errorf(path, codeNotForProfile, "remove spec.identity. If you use your own manifests (spec.base), set `spread: enabled` instead",
			"profile %q does not support spec.identity, because it configures the replicas' names itself", truncateForMessage(s.Profile))
	case s.Advertised != "" || regions.HasRegionExpansion(c.t):
		c.errorf(path, codeNotForProfile, "remove spec.advertised and spec.spread",
			"`identity: enabled` gives the replicas names in spec.dns.zone, so it cannot be combined with spec.advertised or spec.spread")
	default:
		c.validateReplicaIDs()
		c.validatePeerList()
	}
}

// validateWithoutIdentity reports whatever needs spec.identity. An explicit `identity: disabled` may keep the other fields.
func (c identityValidator) validateWithoutIdentity() {
	const hint = "set `identity: " + regions.IdentityEnabled + "` under spec, and set replicaIDBase for each cluster"
	if facts := c.t.ProfileFacts(); facts.Identity.IsRequired() ||
		(facts.Members.StartupState || len(facts.GeneratedSecrets) > 0) && c.t.Spec.Base != "" {
		c.errorf("spec.identity", codeIdentityRequired, hint, "profile %q requires `identity: %s`", truncateForMessage(c.t.Spec.Profile),
			regions.IdentityEnabled)
		return
	}
	paths := []string{"spec.replicaIDVariable", "spec.peerList"}
	c.forEachCluster(func(_ regions.Cluster, _ regions.Region, at string) {
		paths = append(paths, at+".replicaIDBase", at+".replicaIDBases")
	})
	if at := slices.IndexFunc(paths, c.isSet); at >= 0 && c.t.Spec.Identity == "" {
		c.errorf(paths[at], codeIdentityRequired, hint, "%s has no effect without spec.identity", paths[at])
	}
}

func (c identityValidator) validateReplicaIDs() {
	var seen regions.ReplicaIDRanges
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		c.validateBaseFields(cl, path)
		for _, pool := range c.t.Pools(cl) {
			at, hint := path+".replicaIDBase", "set replicaIDBase to a different multiple of 10 in each cluster, such as 10, 20 and 30"
			if len(cl.Pools) > 0 {
				at = fieldPath(path+".replicaIDBases", pool.Name)
				hint = fmt.Sprintf("set a different multiple of 10 for each pool of each cluster, such as `replicaIDBases: {%s: 10}`",
					truncateForMessage(pool.Name))
			}
			base, found := cl.ReplicaIDBaseOf(pool.Name)
			ids := regions.ReplicaIDRange{Cluster: cl.Name, Pool: pool.Name, Base: base, Count: min(max(pool.Replicas, 1), maxPoolReplicas)}
			if !found {
				c.errorf(at, codeMissingReplicaIDBase, hint, "%s has no replica ID base, which `identity: enabled` requires",
					describePool(ids))
			} else if !c.isUndecodable(at) && c.validateRange(at, ids) {
				c.validateNoOverlap(at, ids, seen)
				seen = append(seen, ids)
			}
		}
	})
}

func describePool(r regions.ReplicaIDRange) string {
	return fmt.Sprintf("StatefulSet %s/%s", truncateForMessage(r.Cluster), truncateForMessage(r.Pool))
}

// validateBaseFields checks that a cluster uses replicaIDBase with replicas, and replicaIDBases with pools.
func (c identityValidator) validateBaseFields(cl regions.Cluster, path string) {
	if len(cl.Pools) > 0 && cl.ReplicaIDBase != nil {
		c.errorf(path+".replicaIDBase", codeInvalidReplicaID, "use replicaIDBases, with one entry for each pool",
			"replicaIDBase cannot be combined with \"pools\"")
	}
	for _, name := range slices.Sorted(maps.Keys(cl.ReplicaIDBases)) {
		if _, isPool := cl.Pools[name]; !isPool {
			c.errorf(fieldPath(path+".replicaIDBases", name), codeInvalidReplicaID,
				"remove the entry. For a cluster without \"pools\", use replicaIDBase",
				"cluster %q has no pool %q", truncateForMessage(cl.Name), truncateForMessage(name))
		}
	}
}

// validateRange reports whether the IDs are within the profile's range. It also checks that the variable can express them.
func (c identityValidator) validateRange(path string, ids regions.ReplicaIDRange) bool {
	const fileOnly = "set `replicaIDVariable: disabled` under spec, and read the ID from the file /etc/quorate/replica-id"
	switch allowed := c.t.ProfileFacts().Identity.AllowedIDs(); {
	case ids.Base < allowed.Min || ids.Base > allowed.Max-(ids.Count-1):
		c.errorf(path, codeInvalidReplicaID, "choose a base for which the IDs of all replicas are in that range",
			"%s would have %s, but the profile allows only IDs %d to %d", describePool(ids), ids, allowed.Min, allowed.Max)
		return false
	case !c.t.HasReplicaIDVariable():
	case ids.Base%regions.ReplicaIDBlockSize != 0:
		c.errorf(path, codeInvalidReplicaID, "use a multiple of 10. To keep this base, "+fileOnly,
			"the variable QUORATE_REPLICA_ID requires a base that is a multiple of 10, but %s has base %d", describePool(ids), ids.Base)
	case ids.Count > regions.ReplicaIDBlockSize:
		c.errorf(path, codeInvalidReplicaID, "put the other replicas in another pool or cluster, or "+fileOnly,
			"the variable QUORATE_REPLICA_ID supports at most 10 replicas in a StatefulSet, but %s has %d", describePool(ids), ids.Count)
	}
	return true
}

func (c identityValidator) validateNoOverlap(path string, ids regions.ReplicaIDRange, seen regions.ReplicaIDRanges) {
	if at := slices.IndexFunc(seen, ids.Overlaps); at >= 0 {
		c.errorf(path, codeOverlappingReplicaIDs, "choose an unused base for the new StatefulSet. The base of a deployed StatefulSet "+
			"cannot change; if it has no free IDs left, add the replicas to another pool or cluster",
			"%s would have %s, but %s has %s", describePool(ids), ids, describePool(seen[at]), seen[at])
	}
}

func (c identityValidator) validatePeerList() {
	const path = "spec.peerList"
	if list := c.t.Spec.PeerList; list != nil {
		hasPort := c.t.ProfileFacts().SeedPort != 0 || c.t.UsesProfileDirectory() && c.t.ProfileSource == nil
		if err := profiles.ValidatePeerEntry(list.Entry, hasPort); err != nil {
			c.errorf(path+".entry", codeInvalidPeerList, `use a format such as "{id}@{host}:7000"`, "%v", err)
		}
		if err := profiles.ValidatePeerSeparator(list.Separator); err != nil {
			c.errorf(path+".separator", codeInvalidPeerList, `use a separator such as ","`, "%v", err)
		}
		for i, pool := range list.Pools {
			if pools := c.t.PoolNames(); !slices.Contains(pools, pool) {
				c.errorf(indexPath(path+".pools", i), codeInvalidPeerList, texts.SuggestName(pool, pools), "no cluster has a pool %q",
					truncateForMessage(pool))
			}
		}
	}
	if c.hasCode(codeInvalidPeerList, codeInvalidReplicas, codeTooManyReplicas, codeTooManyClusters) {
		return
	}
	if size := len(strings.Join(c.t.PeerEntries())); size > maxPeerListBytes {
		c.errorf(path, codeInvalidPeerList, "shorten peerList.entry, or select fewer replicas with peerList.pools",
			"the peer list has %d bytes, but an environment variable can hold at most %d", size, maxPeerListBytes)
	}
}
