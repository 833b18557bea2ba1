package dns

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
)

// The delete cap: deleting more than this share of a cluster's names is probably a mistake. Updates are not capped, because a rolling
// restart updates every name (octoDNS caps both, with the same floor).
const (
	DeleteCapPercent = 30
	DeleteCapFloor   = 10 // clusters with fewer names have no cap
)

// KeepUnread filters changes so that the records of unread clusters are preserved: an unreachable API server does not mean that its pods
// are gone. Names that belong only to unread clusters are unchanged. A name that spans clusters loses only addresses that the zone
// attributes to clusters that were read. A PTR record belongs to the cluster it was written for; a shared one is kept while any cluster
// is unread.
//
// names and zone come from the topology (see Names), and actual is the zone's content. An entry of unread is a cluster or POOL/CLUSTER.
func KeepUnread(changes []Change, zone string, names []Name, actual []RecordSet, unread ...string) []Change {
	k := keeper{zone: zone, names: map[string][]string{}, unread: unread, actual: index(actual)}
	for _, n := range names {
		k.names[n.Name] = n.Clusters()
	}
	k.split()
	var kept []Change
	for _, c := range changes {
		if c, ok := k.keep(c); ok {
			kept = append(kept, c)
		}
	}
	return kept
}

type keeper struct {
	zone   string
	names  map[string][]string
	unread []string
	actual map[setKey]RecordSet
	// Addresses under names that belong only to unread clusters, and only to read clusters.
	ofUnread, ofRead map[string]bool
}

// clusters returns a name's clusters from the topology, else the given cluster, else the one in the name itself.
func (k *keeper) clusters(name, cluster string) []string {
	if clusters := k.names[Canonical(name)]; len(clusters) > 0 {
		return clusters
	}
	if cluster == "" {
		cluster = k.cluster(name)
	}
	if cluster == "" {
		return nil
	}
	return []string{cluster}
}

// cluster returns the cluster in a replica name, or POOL/CLUSTER if that pool is unread. It returns "" for other names.
func (k *keeper) cluster(name string) string {
	pool, cluster := poolOf(k.zone, name)
	if part := poolIn(pool, cluster); k.isUnread(part) {
		return part
	}
	return cluster
}

func (k *keeper) isUnread(cluster string) bool { return slices.Contains(k.unread, cluster) }

func (k *keeper) touches(clusters []string) (anyUnread, allUnread bool) {
	anyUnread = slices.ContainsFunc(clusters, k.isUnread)
	allUnread = anyUnread && !slices.ContainsFunc(clusters, func(c string) bool { return !k.isUnread(c) })
	return anyUnread, allUnread
}

// split fills unreadAddresses and readAddresses.
func (k *keeper) split() {
	k.ofUnread, k.ofRead = map[string]bool{}, map[string]bool{}
	for _, s := range k.actual {
		clusters := k.clusters(s.Name, s.Cluster)
		anyUnread, allUnread := k.touches(clusters)
		for _, v := range s.Values {
			k.ofUnread[v] = k.ofUnread[v] || allUnread
			k.ofRead[v] = k.ofRead[v] || len(clusters) > 0 && !anyUnread
		}
	}
}

// keep returns the part of a change that is allowed, or false if nothing remains.
func (k *keeper) keep(c Change) (Change, bool) {
	if c.Type == TypePTR && k.pointsToUnread(c) {
		return c, false
	}
	clusters := k.clusters(c.Name, c.Cluster)
	if c.Type == TypeSRV {
		clusters = k.targetClusters(c)
	}
	anyUnread, allUnread := k.touches(clusters)
	if allUnread {
		return c, false
	}
	after := slices.Clone(c.After)
	for _, v := range c.Before {
		if anyUnread && k.stays(c.Type, v) || k.shared(c) && k.ofUnread[v] {
			after = append(after, v)
		}
	}
	if len(after) == len(c.After) {
		return c, true
	}
	c.After = normalValues(c.Type, after)
	held := k.actual[setKey{Canonical(c.Name), c.Type}]
	if c.Action == Delete && len(c.After) > 0 {
		c.Action, c.TTL = Update, held.TTL
	}
	same := slices.Equal(c.After, normalValues(c.Type, c.Before)) && c.TTL == held.TTL
	return c, c.Action != Update || !same
}

// pointsToUnread reports whether the existing PTR set may belong to an unread cluster. It uses the cluster that the set was written for,
// because the targets are in another zone and the address may have been reused.
func (k *keeper) pointsToUnread(c Change) bool {
	held, stands := k.actual[setKey{Canonical(c.Name), c.Type}]
	return stands && len(k.unread) > 0 && (held.Cluster == "" || k.isUnread(held.Cluster))
}

// targetClusters returns the clusters of an SRV set's old and new targets.
func (k *keeper) targetClusters(c Change) []string {
	var clusters []string
	for _, v := range slices.Concat(c.Before, c.After) {
		clusters = append(clusters, k.cluster(target(v)))
	}
	return clusters
}

func (k *keeper) stays(t Type, value string) bool {
	if t == TypeSRV {
		cluster := k.cluster(target(value))
		return cluster == "" || k.isUnread(cluster)
	}
	return k.ofUnread[value] || !k.ofRead[value]
}

// shared reports whether a change is to a region name or an unknown name. These can include replicas of clusters that the topology lacks
// or has scaled to zero. Seed names depend only on the topology.
func (k *keeper) shared(c Change) bool {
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
	stands, stays := map[string]bool{}, map[string]bool{}
	for _, s := range actual {
		stands[Canonical(s.Name)] = true
	}
	for _, s := range index(remaining(actual, changes)) {
		stays[s.Name] = true
	}
	now, lately := namesByCluster(zone, actual), namesByCluster(zone, earlier)
	var refused *multierror.Error
	for _, c := range slices.Sorted(maps.Keys(now)) {
		maps.DeleteFunc(lately[c], func(name string, _ bool) bool { return stands[name] }) // recreated
		total, before := len(now[c])+len(lately[c]), len(lately[c])
		maps.DeleteFunc(now[c], func(name string, _ bool) bool { return stays[name] })
		if deleted := len(now[c]); deleted > 0 && total >= DeleteCapFloor && (deleted+before)*100 > total*DeleteCapPercent {
			refused = multierror.Append(refused, &DeleteCapError{Cluster: c, Deleted: deleted, Earlier: before, Total: total})
		}
	}
	if refused != nil {
		refused.ErrorFormat = OneLine
	}
	return refused.ErrorOrNil()
}

// namesByCluster ignores sets that span clusters.
func namesByCluster(zone string, sets []RecordSet) map[string]map[string]bool {
	out := map[string]map[string]bool{}
	for _, s := range index(sets) {
		cluster := cmp.Or(s.Cluster, clusterLabel(zone, s.Name))
		if out[cluster] == nil {
			out[cluster] = map[string]bool{}
		}
		out[cluster][s.Name] = true
	}
	delete(out, "")
	return out
}

// OneLine is a multierror.ErrorFormatFunc for errors that are embedded in other messages or logs.
func OneLine(errs []error) string {
	texts := make([]string, len(errs))
	for i, err := range errs {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "; ")
}

// remaining applies the changes without checking prerequisites.
func remaining(actual []RecordSet, changes []Change) []RecordSet {
	byKey := index(actual)
	for _, c := range changes {
		key := setKey{Canonical(c.Name), c.Type}
		delete(byKey, key)
		if c.Action != Delete {
			byKey[key] = RecordSet{Name: key.Name, Type: key.Type, TTL: c.TTL, Values: c.After}
		}
	}
	return sorted(byKey)
}

// clusterLabel parses <pod>.<cluster>.<zone>. It returns "" for other names.
func clusterLabel(zone, name string) string {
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

// poolOf parses <pool>-<ordinal>.<cluster>.<zone>. The pool is "" for other names.
func poolOf(zone, name string) (pool, cluster string) {
	pod, _, _ := strings.Cut(name, ".")
	i := strings.LastIndex(pod, "-")
	if cluster = clusterLabel(zone, name); cluster == "" || i < 0 {
		return "", cluster
	}
	return strings.ToLower(pod[:i]), cluster
}

// poolIn returns POOL/CLUSTER, which cannot collide with a cluster name.
func poolIn(pool, cluster string) string { return pool + "/" + cluster }
