package dns

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/lists"
)

// The delete cap: deleting more than this share of a cluster's names is probably a mistake. Updates are not capped, because a rolling
// restart updates every name (octoDNS caps both, with the same floor).
const (
	DeleteCapPercent = 30
	DeleteCapFloor   = 10 // clusters with fewer names have no cap
)

// PreserveUnreadClusters filters changes so that the records of unread clusters are preserved: an unreachable API server does not mean
// that its pods are gone. Names that belong only to unread clusters are unchanged. A name that spans clusters loses only addresses that
// the zone attributes to clusters that were read. A PTR record belongs to the cluster it was written for; a shared one is kept while any
// cluster is unread.
//
// names and zone come from the topology (see Names), and actual is the zone's content. An entry of unread is a cluster or POOL/CLUSTER.
func PreserveUnreadClusters(changes []Change, zone string, names []Name, actual []RecordSet, unread ...string) []Change {
	k := unreadClusterFilter{zone: zone, clustersByName: map[string][]string{}, unread: unread, actual: indexRecordSets(actual)}
	for _, n := range names {
		k.clustersByName[n.Name] = n.Clusters()
	}
	k.classifyAddresses()
	var kept []Change
	for _, c := range changes {
		if c, ok := k.filterChange(c); ok {
			kept = append(kept, c)
		}
	}
	return kept
}

type unreadClusterFilter struct {
	zone           string
	clustersByName map[string][]string
	unread         []string
	actual         map[recordSetKey]RecordSet
	// Addresses under names that belong only to unread clusters, and only to read clusters.
	unreadAddresses, readAddresses map[string]bool
}

// clustersForName returns a name's clusters from the topology, else the given cluster, else the one in the name itself.
func (k *unreadClusterFilter) clustersForName(name, cluster string) []string {
	if clusters := k.clustersByName[Canonical(name)]; len(clusters) > 0 {
		return clusters
	}
	if cluster == "" {
		cluster = k.clusterOrUnreadPool(name)
	}
	if cluster == "" {
		return nil
	}
	return []string{cluster}
}

// clusterOrUnreadPool returns the cluster in a replica name, or POOL/CLUSTER if that pool is unread. It returns "" for other names.
func (k *unreadClusterFilter) clusterOrUnreadPool(name string) string {
	pool, cluster := poolFromReplicaName(k.zone, name)
	if part := poolClusterKey(pool, cluster); k.isUnread(part) {
		return part
	}
	return cluster
}

func (k *unreadClusterFilter) isUnread(cluster string) bool {
	return slices.Contains(k.unread, cluster)
}

func (k *unreadClusterFilter) checkUnread(clusters []string) (anyUnread, allUnread bool) {
	anyUnread = slices.ContainsFunc(clusters, k.isUnread)
	allUnread = anyUnread && !slices.ContainsFunc(clusters, func(c string) bool { return !k.isUnread(c) })
	return anyUnread, allUnread
}

// classifyAddresses fills unreadAddresses and readAddresses.
func (k *unreadClusterFilter) classifyAddresses() {
	k.unreadAddresses, k.readAddresses = map[string]bool{}, map[string]bool{}
	for _, s := range k.actual {
		clusters := k.clustersForName(s.Name, s.Cluster)
		anyUnread, allUnread := k.checkUnread(clusters)
		for _, v := range s.Values {
			k.unreadAddresses[v] = k.unreadAddresses[v] || allUnread
			k.readAddresses[v] = k.readAddresses[v] || len(clusters) > 0 && !anyUnread
		}
	}
}

// filterChange returns the part of a change that is allowed, or false if nothing remains.
func (k *unreadClusterFilter) filterChange(c Change) (Change, bool) {
	if c.Type == TypePTR && k.isPTROfUnreadCluster(c) {
		return c, false
	}
	clusters := k.clustersForName(c.Name, c.Cluster)
	if c.Type == TypeSRV {
		clusters = k.srvTargetClusters(c)
	}
	anyUnread, allUnread := k.checkUnread(clusters)
	if allUnread {
		return c, false
	}
	after := slices.Clone(c.After)
	for _, v := range c.Before {
		if anyUnread && k.mayBelongToUnreadCluster(c.Type, v) || k.maySpanUnknownClusters(c) && k.unreadAddresses[v] {
			after = append(after, v)
		}
	}
	if len(after) == len(c.After) {
		return c, true
	}
	c.After = normalizeValues(c.Type, after)
	existing := k.actual[recordSetKey{Canonical(c.Name), c.Type}]
	if c.Action == Delete && len(c.After) > 0 {
		c.Action, c.TTL = Update, existing.TTL
	}
	same := slices.Equal(c.After, normalizeValues(c.Type, c.Before)) && c.TTL == existing.TTL
	return c, c.Action != Update || !same
}

// isPTROfUnreadCluster reports whether the existing PTR set may belong to an unread cluster. It uses the cluster that the set was written
// for, because the targets are in another zone and the address may have been reused.
func (k *unreadClusterFilter) isPTROfUnreadCluster(c Change) bool {
	existing, exists := k.actual[recordSetKey{Canonical(c.Name), c.Type}]
	return exists && len(k.unread) > 0 && (existing.Cluster == "" || k.isUnread(existing.Cluster))
}

// srvTargetClusters returns the clusters of an SRV set's old and new targets.
func (k *unreadClusterFilter) srvTargetClusters(c Change) []string {
	return lists.Map(slices.Concat(c.Before, c.After), func(v string) string { return k.clusterOrUnreadPool(srvTarget(v)) })
}

func (k *unreadClusterFilter) mayBelongToUnreadCluster(t Type, value string) bool {
	if t == TypeSRV {
		cluster := k.clusterOrUnreadPool(srvTarget(value))
		return cluster == "" || k.isUnread(cluster)
	}
	return k.unreadAddresses[value] || !k.readAddresses[value]
}

// maySpanUnknownClusters reports whether a change is to a region name or an unknown name. These can include replicas of clusters that the
// topology lacks or has scaled to zero. Seed names depend only on the topology.
func (k *unreadClusterFilter) maySpanUnknownClusters(c Change) bool {
	below, ok := strings.CutSuffix(Canonical(c.Name), "."+Canonical(k.zone))
	return ok && c.Type != TypePTR && !strings.Contains(below, ".") && !strings.HasPrefix(below, "join-")
}

// DeleteCapError reports that too many names of one cluster would be deleted.
type DeleteCapError struct {
	Cluster string
	Deleted int // names that would have no records left
	Earlier int // recently deleted names, which count towards the cap
	Total   int // existing and recently deleted names
}

// Error describes the refusal and how to override it.
func (e *DeleteCapError) Error() string {
	after := ""
	if e.Earlier > 0 {
		after = fmt.Sprintf(" (%d more were deleted recently)", e.Earlier)
	}
	return fmt.Sprintf("refusing to delete %d of %d DNS names of cluster %s%s: the limit is %d%% of a cluster's names. Check that you "+
		"are using the correct topology and cluster. If the deletion is intended, re-run with --allow-deletes", e.Deleted, e.Total,
		e.Cluster, after, DeleteCapPercent)
}

// CheckDeletes returns a *DeleteCapError for each cluster that has at least DeleteCapFloor names and would lose more than
// DeleteCapPercent of them.
//
// earlier holds recently deleted sets. Unless recreated, their names count as both existing and deleted, so that several passes cannot
// bypass the cap. On their own they cause no refusal.
func CheckDeletes(changes []Change, zone string, actual []RecordSet, earlier ...RecordSet) error {
	existsNow, existsAfter := map[string]bool{}, map[string]bool{}
	for _, s := range actual {
		existsNow[Canonical(s.Name)] = true
	}
	for _, s := range indexRecordSets(setsAfterChanges(actual, changes)) {
		existsAfter[s.Name] = true
	}
	now, recent := namesByCluster(zone, actual), namesByCluster(zone, earlier)
	var refused *multierror.Error
	for _, c := range slices.Sorted(maps.Keys(now)) {
		maps.DeleteFunc(recent[c], func(name string, _ bool) bool { return existsNow[name] }) // recreated
		total, before := len(now[c])+len(recent[c]), len(recent[c])
		maps.DeleteFunc(now[c], func(name string, _ bool) bool { return existsAfter[name] })
		if deleted := len(now[c]); deleted > 0 && total >= DeleteCapFloor && (deleted+before)*100 > total*DeleteCapPercent {
			refused = multierror.Append(refused, &DeleteCapError{Cluster: c, Deleted: deleted, Earlier: before, Total: total})
		}
	}
	if refused != nil {
		refused.ErrorFormat = JoinErrorsOnOneLine
	}
	return refused.ErrorOrNil()
}

// namesByCluster ignores sets that span clusters.
func namesByCluster(zone string, sets []RecordSet) map[string]map[string]bool {
	out := map[string]map[string]bool{}
	for _, s := range indexRecordSets(sets) {
		cluster := cmp.Or(s.Cluster, clusterFromReplicaName(zone, s.Name))
		if out[cluster] == nil {
			out[cluster] = map[string]bool{}
		}
		out[cluster][s.Name] = true
	}
	delete(out, "")
	return out
}

// JoinErrorsOnOneLine is a multierror.ErrorFormatFunc for errors that are embedded in other messages or logs.
func JoinErrorsOnOneLine(errs []error) string {
	return strings.Join(lists.Map(errs, error.Error), "; ")
}

// setsAfterChanges applies the changes without checking prerequisites.
func setsAfterChanges(actual []RecordSet, changes []Change) []RecordSet {
	byKey := indexRecordSets(actual)
	for _, c := range changes {
		key := recordSetKey{Canonical(c.Name), c.Type}
		delete(byKey, key)
		if c.Action != Delete {
			byKey[key] = RecordSet{Name: key.Name, Type: key.Type, TTL: c.TTL, Values: c.After}
		}
	}
	return sortedRecordSets(byKey)
}

// clusterFromReplicaName parses <pod>.<cluster>.<zone>. It returns "" for other names.
func clusterFromReplicaName(zone, name string) string {
	below, ok := strings.CutSuffix(Canonical(name), "."+Canonical(zone))
	if !ok {
		return ""
	}
	pod, cluster, ok := strings.Cut(below, ".")
	if !ok || strings.Contains(cluster, ".") || strings.HasPrefix(pod, "_") || strings.HasPrefix(cluster, "_") {
		return ""
	}
	return cluster
}

// poolFromReplicaName parses <pool>-<ordinal>.<cluster>.<zone>. The pool is "" for other names.
func poolFromReplicaName(zone, name string) (pool, cluster string) {
	pod, _, _ := strings.Cut(name, ".")
	i := strings.LastIndex(pod, "-")
	if cluster = clusterFromReplicaName(zone, name); cluster == "" || i < 0 {
		return "", cluster
	}
	return strings.ToLower(pod[:i]), cluster
}

// poolClusterKey returns POOL/CLUSTER, which cannot collide with a cluster name.
func poolClusterKey(pool, cluster string) string { return pool + "/" + cluster }
