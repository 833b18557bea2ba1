package dns

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Options relax the safety rules of Reconcile.
type Options struct {
	LiftDeleteCap bool
	TakeOver      []string // names owned by others that may be overwritten
	// Forget lists regions, clusters and pools that are no longer in the topology, and previous DNS zones. Their names may be deleted.
	Forget []string
	// RecentlyDeleted lists the sets that the caller deleted recently. They count towards the delete cap.
	RecentlyDeleted []RecordSet
}

// Obstacle is a desired name that cannot be published, with the reason.
type Obstacle struct {
	Name string `json:"name"`
	Why  string `json:"why"`
}

// ExternalEdit is an owned name whose records were modified outside quorate.
type ExternalEdit struct {
	Name  string      `json:"name"`
	Found []RecordSet `json:"found"`           // the actual sets; empty if all were deleted
	Stays bool        `json:"stays,omitempty"` // not corrected in this pass, for example because its cluster is unread
}

// Reconciliation is the result of Reconcile.
type Reconciliation struct {
	Sets      []ChangeSet    // sorted by name
	Obstacles []Obstacle     // sorted by name
	Edited    []ExternalEdit // sorted by name; Sets corrects them unless Stays is set
	// Kept lists, sorted, the names that keep their records without a known pod: the pod is missing, or the cluster is unread or not in
	// the topology.
	Kept []string
}

// Changes returns all changes except those of ownership records, sorted by name and type.
func (r Reconciliation) Changes() []Change {
	var out []Change
	for _, s := range r.Sets {
		for _, c := range s.Changes {
			if isManagedType(c.Type) {
				out = append(out, c)
			}
		}
	}
	sortChanges(out)
	return out
}

// Reconcile returns the changes that bring a zone to its desired state, within these rules:
//
//   - Only names with our Ownership are changed, and only the record types that quorate manages.
//   - A name with a CNAME, below a DNAME or delegation, or with more than MaxRecordsPerSet records of a type is an Obstacle.
//   - So is a name that a wildcard would match when it is missing, or that would stop a wildcard from matching other names.
//   - Unread or unknown clusters and pools keep their records, as does a declared name whose pod is missing.
//   - Deletes are capped per cluster (DeleteCapPercent).
//
// Every change is conditional on the snapshot. The error lists all names that are invalid (CheckName) or outside the zone, or else every
// *DeleteCapError.
func Reconcile(w DesiredZone, actual Snapshot, o Options) (Reconciliation, error) {
	if err := w.validateNames(); err != nil {
		return Reconciliation{}, err
	}
	r := newReconciler(w, actual, o)
	changes := r.dropOversizedSets(PreserveUnreadClusters(r.diffManagedSets(), w.Zone, w.Names, r.managedSets(), r.unread...))
	if !o.LiftDeleteCap {
		if err := CheckDeletes(r.changesUnderDeleteCap(changes), w.Zone, r.setsUnderDeleteCap(), o.RecentlyDeleted...); err != nil {
			return Reconciliation{}, err
		}
	}
	out := Reconciliation{Obstacles: r.obstacles, Kept: r.keptStaleNames(changes)}
	out.Sets = ChangeSets(append(changes, r.ownershipChanges(changes)...))
	out.Edited = r.findExternalEdits(out.Sets)
	for i, s := range out.Sets {
		out.Sets[i].Fresh = !r.existingNames[s.Name]
	}
	return out, nil
}

// reconciler compares a zone's actual records with the desired ones.
type reconciler struct {
	desired             DesiredZone
	actual              map[recordSetKey]RecordSet
	existingNames       map[string]bool      // names with any record
	owners              map[string]Ownership // names owned by this deployment, even if they have no records
	publishable         map[string]bool      // desired names without an obstacle
	obstacles           []Obstacle
	overwrite           []string
	forget              []string
	zoneHash            string
	forgottenZoneHashes []string
	unread              []string          // unread or unknown clusters and pools (see poolClusterKey), whose records are kept
	unknownPools        map[string]string // replica name → poolClusterKey, for pools that are not in the topology
	partialRead         bool
}

func newReconciler(w DesiredZone, actual Snapshot, o Options) *reconciler {
	r := &reconciler{
		desired: w, actual: indexRecordSets(actual.Sets), existingNames: map[string]bool{}, owners: map[string]Ownership{},
		publishable: map[string]bool{},
		forget:      o.Forget, zoneHash: ZoneHash(w.forwardZone()), unknownPools: map[string]string{}, partialRead: actual.Unread != "",
	}
	for _, zone := range o.Forget {
		r.forgottenZoneHashes = append(r.forgottenZoneHashes, ZoneHash(zone))
	}
	for _, name := range o.TakeOver {
		r.overwrite = append(r.overwrite, Canonical(name))
	}
	for key, set := range r.actual {
		r.existingNames[key.Name] = true
		name, ok := trimOwnershipPrefix(key.Name)
		if !ok || key.Type != TypeTXT || len(set.Values) != 1 { // with several ownership values, the owner is ambiguous
			continue
		}
		if owner, ours := ParseOwnership(set.Values[0]); ours && owner.Deployment == w.Deployment && r.ownsName(name, owner) {
			r.owners[name] = owner
		}
	}
	r.unread = append(slices.Clone(w.Unread), r.findUnknownClustersAndPools()...)
	r.findObstacles()
	return r
}

// findUnknownClustersAndPools returns the clusters and pools that appear in our records but not in the topology. It includes SRV targets,
// because SRV records can be written before their targets.
func (r *reconciler) findUnknownClustersAndPools() (clusters []string) {
	for name, owner := range r.owners {
		if pool := r.unknownPoolKey(name); pool != "" {
			r.unknownPools[name] = pool
			clusters = append(clusters, pool)
		}
		clusters = append(clusters, owner.Cluster)
		for _, v := range r.actual[recordSetKey{name, TypeSRV}].Values {
			clusters = append(clusters, clusterFromReplicaName(r.desired.Zone, srvTarget(v)), r.unknownPoolKey(srvTarget(v)))
		}
	}
	slices.Sort(clusters)
	return slices.DeleteFunc(slices.Compact(clusters), func(c string) bool { return c == "" || r.isInTopologyOrForgetList(c) })
}

// unknownPoolKey returns the poolClusterKey of a replica name whose pool is not in the topology, or "".
func (r *reconciler) unknownPoolKey(name string) string {
	pool, cluster := poolFromReplicaName(r.desired.forwardZone(), name)
	if pool == "" || r.isInTopologyOrForgetList(pool) || r.isInForgottenZone(r.owners[name]) {
		return ""
	}
	return poolClusterKey(pool, cluster)
}

// isInTopologyOrForgetList reports whether a region, cluster or pool is in the topology or in Options.Forget.
func (r *reconciler) isInTopologyOrForgetList(name string) bool {
	return slices.Contains(r.desired.Places, name) || slices.Contains(r.forget, name)
}

// canDelete reports whether a name that is no longer desired may be deleted. Names of unknown regions, clusters and pools are kept.
func (r *reconciler) canDelete(name string) bool {
	if r.isInForgottenZone(r.owners[name]) {
		return true
	}
	if r.desired.Forward != "" { // replicas of several clusters may have used the address; see PreserveUnreadClusters
		return !slices.ContainsFunc(r.actual[recordSetKey{name, TypePTR}].Values, func(v string) bool { return r.unknownPoolKey(v) != "" })
	}
	below := strings.TrimSuffix(name, "."+Canonical(r.desired.Zone))
	label := below[strings.LastIndex(below, ".")+1:]
	return (r.isInTopologyOrForgetList(label) || strings.HasPrefix(label, "_") || strings.HasPrefix(label,
		"join-")) && r.unknownPools[name] == ""
}

// findObstacles divides the desired names into publishable ones and obstacles.
func (r *reconciler) findObstacles() {
	zone := newExistingRecords(r.actual)
	names := map[string][]RecordSet{}
	for _, s := range indexRecordSets(r.desired.Sets) {
		names[s.Name] = append(names[s.Name], s)
	}
	for name, sets := range names {
		why := zone.describeObstacle(name, sets)
		if why == "" && !r.canWrite(name) {
			why = r.describeForeignOwner(name)
		}
		if why != "" {
			r.obstacles = append(r.obstacles, Obstacle{Name: name, Why: why})
			continue
		}
		r.publishable[name] = true
	}
	r.findWildcardObstacles(zone)
	slices.SortFunc(r.obstacles, func(a, b Obstacle) int { return strings.Compare(a.Name, b.Name) })
}

// canWrite reports whether the name is owned by us, is unused, or may be overwritten.
func (r *reconciler) canWrite(name string) bool {
	_, ours := r.owners[name]
	return ours || !r.existingNames[name] && !r.existingNames[OwnershipRecordName(name)] || slices.Contains(r.overwrite, name)
}

func (r *reconciler) describeForeignOwner(name string) string {
	set, ok := r.actual[recordSetKey{OwnershipRecordName(name), TypeTXT}]
	if !ok {
		return "the name has DNS records that quorate did not create. Delete those records, or re-run with --overwrite to replace them"
	}
	owner, valid := ParseOwnership(set.Values[0])
	switch {
	case !valid || len(set.Values) != 1:
	case owner.Deployment == r.desired.Deployment:
		return "the name is owned by a different quorate deployment that is also called " + owner.Deployment + ". Use another DNS zone, " +
			"or re-run with --overwrite to replace that deployment's DNS records"
	default:
		return "this DNS name is owned by deployment " + owner.Deployment + ". Use another DNS zone, or re-run with --overwrite to " +
			"replace that deployment's DNS records"
	}
	return "the ownership TXT record " + OwnershipRecordName(name) + " does not belong to this deployment (value: " +
		strings.Join(set.Values,
			", ") + "). Delete the TXT record, or re-run with --overwrite to replace it"
}

// managedSets returns the actual sets that may be changed, each with its cluster.
func (r *reconciler) managedSets() []RecordSet {
	var out []RecordSet
	for key, set := range r.actual {
		owner, ours := r.owners[key.Name]
		if !isManagedType(key.Type) || !ours && !r.publishable[key.Name] {
			continue
		}
		if ours {
			set.Cluster = cmp.Or(r.unknownPools[key.Name], owner.Cluster)
		}
		out = append(out, set)
	}
	return sortedRecordSets(indexRecordSets(out))
}

// diffManagedSets returns the allowed changes. A name is kept while its pod restarts, because an external zone's negative answers can be
// cached for a long time.
func (r *reconciler) diffManagedSets() []Change {
	var wanted []RecordSet
	has := map[string]bool{}
	for _, s := range r.desired.Sets {
		if name := Canonical(s.Name); r.publishable[name] {
			wanted = append(wanted, s)
			has[name] = true
		}
	}
	awaitingPods := r.namesAwaitingPods(has)
	return slices.DeleteFunc(Diff(wanted, r.managedSets()), func(c Change) bool {
		return awaitingPods[c.Name] || deletesSRVAwaitingPods(c, awaitingPods) || r.hasObstacle(c.Name) || !has[c.Name] &&
			!r.canDelete(c.Name)
	})
}

func (r *reconciler) hasObstacle(name string) bool {
	return slices.ContainsFunc(r.obstacles, func(o Obstacle) bool { return o.Name == name })
}

// namesAwaitingPods returns the names that have no desired records now, but have replicas that are not being removed.
func (r *reconciler) namesAwaitingPods(has map[string]bool) map[string]bool {
	awaitingPods := map[string]bool{}
	for _, n := range r.desired.Names {
		stays := func(id regions.ReplicaID) bool { return !slices.Contains(r.desired.Retired, id) }
		if name := Canonical(n.Name); !has[name] && slices.ContainsFunc(n.Replicas, stays) {
			awaitingPods[name] = true
		}
	}
	return awaitingPods
}
