package dns

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
)

// The delete cap: a change of more than this share of a cluster's names is far
// likelier to be a mistake than a wish. Only deletes are capped, since a rolling
// restart rightly updates every name (octoDNS caps both, from the same number of names on).
const (
	DeleteCapPercent = 30
	DeleteCapFloor   = 10 // names of a cluster below which there is no cap
)

// KeepUnread takes out of the changes whatever would touch the records of clusters that could
// not be read: an unreachable API server says nothing about its pods. Names wholly
// of unread clusters are left as they are. A name that spans clusters loses only addresses
// which the zone holds for replicas of clusters that were read. A PTR record is of the cluster that it was written for; one that several
// had stays while any cluster is unread.
//
// Names are those of the topology (see Names), zone is its zone, actual is what the zone holds. Unread may also tell of one pool of a
// cluster alone, as POOL/CLUSTER.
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
	names  map[string][]string // name → clusters behind it
	unread []string
	actual map[setKey]RecordSet
	// addresses that the zone holds in names wholly of unread, and wholly of read clusters
	ofUnread, ofRead map[string]bool
}

// clusters are those behind a name: as the topology has it, else as the name itself says.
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

// cluster is the one that a replica's name lies in, or its pool there where that was not read; empty for other names.
func (k *keeper) cluster(name string) string {
	pool, cluster := poolOf(k.zone, name)
	if part := poolIn(pool, cluster); k.isUnread(part) {
		return part
	}
	return cluster
}

func (k *keeper) isUnread(cluster string) bool { return slices.Contains(k.unread, cluster) }

// touches tells whether any, and whether every one of the clusters could not be read.
func (k *keeper) touches(clusters []string) (anyUnread, allUnread bool) {
	anyUnread = slices.ContainsFunc(clusters, k.isUnread)
	allUnread = anyUnread && !slices.ContainsFunc(clusters, func(c string) bool { return !k.isUnread(c) })
	return anyUnread, allUnread
}

// split sorts the addresses in the zone by whether their cluster was read.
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

// keep is the change as far as it may be made, and whether anything is left of it.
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

// pointsToUnread tells whether the pointers that the zone holds may be of a cluster that was not read: by the cluster that they
// were written for, since the names that they point to lie in another zone. Pods of another cluster may have that address by now.
func (k *keeper) pointsToUnread(c Change) bool {
	held, stands := k.actual[setKey{Canonical(c.Name), c.Type}]
	return stands && len(k.unread) > 0 && (held.Cluster == "" || k.isUnread(held.Cluster))
}

// targetClusters are the clusters of the replicas that an SRV set points at, before or after.
func (k *keeper) targetClusters(c Change) []string {
	var clusters []string
	for _, v := range slices.Concat(c.Before, c.After) {
		clusters = append(clusters, k.cluster(target(v)))
	}
	return clusters
}

// stays tells whether a value of a set that spans clusters may be of one that was not read.
func (k *keeper) stays(t Type, value string) bool {
	if t == TypeSRV {
		cluster := k.cluster(target(value))
		return cluster == "" || k.isUnread(cluster)
	}
	return k.ofUnread[value] || !k.ofRead[value]
}

// shared tells the name of a region, or one that the topology does not know: a cluster that it does not have, or of
// which it wants no replica, may have replicas behind it as well. The topology alone says which ones are behind a seed.
func (k *keeper) shared(c Change) bool {
	below, ok := strings.CutSuffix(Canonical(c.Name), "."+Canonical(k.zone))
	return ok && c.Type != TypePTR && !strings.Contains(below, ".") && !strings.HasPrefix(below, "join-")
}

// DeleteCapError says that too many names of one cluster would go at once.
type DeleteCapError struct {
	Cluster string
	Deleted int // names that would hold no record afterwards
	Earlier int // names that went lately and count with them
	Total   int // names that hold records now, and those that went lately
}

// Error says what was refused and what to do.
func (e *DeleteCapError) Error() string {
	after := ""
	if e.Earlier > 0 {
		after = fmt.Sprintf(" (%d more were deleted recently)", e.Earlier)
	}
	return fmt.Sprintf("refusing to delete %d of %d DNS names of cluster %s%s: the limit is %d%% of a cluster's names. Check that you "+
		"are using the correct topology and cluster. If the deletion is intended, re-run with --allow-deletes", e.Deleted, e.Total,
		e.Cluster, after, DeleteCapPercent)
}

// CheckDeletes refuses changes that delete more than DeleteCapPercent of the names of any
// cluster with at least DeleteCapFloor of them. Every cluster concerned is reported, each as a *DeleteCapError.
//
// Earlier are sets that were deleted lately. Those of names that are not back count with the names of now and
// with the deleted ones, so that several passes together do not delete what one may not. Alone they refuse nothing.
func CheckDeletes(changes []Change, zone string, actual []RecordSet, earlier ...RecordSet) error {
	stands, stays := map[string]bool{}, map[string]bool{} // names that hold records now, and afterwards
	for _, s := range actual {
		stands[Canonical(s.Name)] = true
	}
	for _, s := range index(remaining(actual, changes)) {
		stays[s.Name] = true
	}
	now, lately := namesByCluster(zone, actual), namesByCluster(zone, earlier)
	var refused *multierror.Error
	for _, c := range slices.Sorted(maps.Keys(now)) {
		maps.DeleteFunc(lately[c], func(name string, _ bool) bool { return stands[name] }) // it is back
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

// namesByCluster are the names of sets that are of one cluster.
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

// OneLine is the format of a multierror.Error that is part of another message, or of a log.
func OneLine(errs []error) string {
	texts := make([]string, len(errs))
	for i, err := range errs {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "; ")
}

// remaining are the sets that the changes leave or make, preconditions aside.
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

// clusterLabel is the cluster in <pod>.<cluster>.<zone>, empty for names of another shape.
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

// poolOf are the pool and the cluster in <pool>-<ordinal>.<cluster>.<zone>, empty for names of another shape.
func poolOf(zone, name string) (pool, cluster string) {
	pod, _, _ := strings.Cut(name, ".")
	i := strings.LastIndex(pod, "-")
	if cluster = clusterLabel(zone, name); cluster == "" || i < 0 {
		return "", cluster
	}
	return strings.ToLower(pod[:i]), cluster
}

// poolIn is how a pool of one cluster stands among clusters: no cluster has a slash in its name.
func poolIn(pool, cluster string) string { return pool + "/" + cluster }
