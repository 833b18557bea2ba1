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
	// Gone lists the sets that the caller deleted recently. They count towards the delete cap.
	Gone []RecordSet
}

// Obstacle is a desired name that cannot be published, with the reason.
type Obstacle struct {
	Name string `json:"name"`
	Why  string `json:"why"`
}

// Edit is an owned name whose records were modified outside quorate.
type Edit struct {
	Name  string      `json:"name"`
	Found []RecordSet `json:"found"`           // the actual sets; empty if all were deleted
	Stays bool        `json:"stays,omitempty"` // not corrected in this pass, for example because its cluster is unread
}

// Reconciliation is the result of Reconcile.
type Reconciliation struct {
	Sets      []ChangeSet // sorted by name
	Obstacles []Obstacle  // sorted by name
	Edited    []Edit      // sorted by name; Sets corrects them unless Stays is set
	// Kept lists, sorted, the names that keep their records without a known pod: the pod is missing, or the cluster is unread or not in
	// the topology.
	Kept []string
}

// Changes returns all changes except those of ownership records, sorted by name and type.
func (r Reconciliation) Changes() []Change {
	var out []Change
	for _, s := range r.Sets {
		for _, c := range s.Changes {
			if managed(c.Type) {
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
func Reconcile(w Wanted, actual Snapshot, o Options) (Reconciliation, error) {
	if err := w.check(); err != nil {
		return Reconciliation{}, err
	}
	r := newReconciler(w, actual, o)
	changes := r.withoutLargeSets(KeepUnread(r.diff(), w.Zone, w.Names, r.managed(), r.unread...))
	if !o.LiftDeleteCap {
		if err := CheckDeletes(r.counted(changes), w.Zone, r.counting(), o.Gone...); err != nil {
			return Reconciliation{}, err
		}
	}
	out := Reconciliation{Obstacles: r.obstacles, Kept: r.kept(changes)}
	out.Sets = ChangeSets(append(changes, r.ownership(changes)...))
	out.Edited = r.edited(out.Sets)
	for i, s := range out.Sets {
		out.Sets[i].Fresh = !r.used[s.Name]
	}
	return out, nil
}

// reconciler compares a zone's actual records with the desired ones.
type reconciler struct {
	w            Wanted
	have         map[setKey]RecordSet
	used         map[string]bool      // names with any record
	owners       map[string]Ownership // names owned by this deployment, even if they have no records
	open         map[string]bool      // desired names without an obstacle
	obstacles    []Obstacle
	takeOver     []string
	forget       []string
	home         string
	givenUp      []string
	unread       []string          // unread or unknown clusters and pools (see poolClusterKey), whose records are kept
	unknownPools map[string]string // replica name → poolClusterKey, for pools that are not in the topology
	blind        bool
}

func newReconciler(w Wanted, actual Snapshot, o Options) *reconciler {
	r := &reconciler{
		w: w, have: index(actual.Sets), used: map[string]bool{}, owners: map[string]Ownership{}, open: map[string]bool{},
		forget: o.Forget, home: ZoneMark(w.home()), unknownPools: map[string]string{}, blind: actual.Blind != "",
	}
	for _, zone := range o.Forget {
		r.givenUp = append(r.givenUp, ZoneMark(zone))
	}
	for _, name := range o.TakeOver {
		r.takeOver = append(r.takeOver, Canonical(name))
	}
	for key, set := range r.have {
		r.used[key.Name] = true
		name, ok := ownedName(key.Name)
		if !ok || key.Type != TypeTXT || len(set.Values) != 1 { // with several ownership values, the owner is ambiguous
			continue
		}
		if owner, ours := ParseOwnership(set.Values[0]); ours && owner.Deployment == w.Deployment && r.writes(name, owner) {
			r.owners[name] = owner
		}
	}
	r.unread = append(slices.Clone(w.Unread), r.unknown()...)
	r.findObstacles()
	return r
}

// unknown returns the clusters and pools that appear in our records but not in the topology. It includes SRV targets, because SRV records
// can be written before their targets.
func (r *reconciler) unknown() (clusters []string) {
	for name, owner := range r.owners {
		if pool := r.unknownPool(name); pool != "" {
			r.unknownPools[name] = pool
			clusters = append(clusters, pool)
		}
		clusters = append(clusters, owner.Cluster)
		for _, v := range r.have[setKey{name, TypeSRV}].Values {
			clusters = append(clusters, clusterLabel(r.w.Zone, target(v)), r.unknownPool(target(v)))
		}
	}
	slices.Sort(clusters)
	return slices.DeleteFunc(slices.Compact(clusters), func(c string) bool { return c == "" || r.knows(c) })
}

// unknownPool returns the poolClusterKey of a replica name whose pool is not in the topology, or "".
func (r *reconciler) unknownPool(name string) string {
	pool, cluster := poolOf(r.w.home(), name)
	if pool == "" || r.knows(pool) || r.isGivenUp(r.owners[name]) {
		return ""
	}
	return poolIn(pool, cluster)
}

// knows reports whether a region, cluster or pool is in the topology or in Options.Forget.
func (r *reconciler) knows(place string) bool {
	return slices.Contains(r.w.Places, place) || slices.Contains(r.forget, place)
}

// mayGo reports whether a name that is no longer desired may be deleted. Names of unknown regions, clusters and pools are kept.
func (r *reconciler) mayGo(name string) bool {
	if r.isGivenUp(r.owners[name]) {
		return true
	}
	if r.w.Forward != "" { // replicas of several clusters may have used the address; see PreserveUnreadClusters
		return !slices.ContainsFunc(r.have[setKey{name, TypePTR}].Values, func(v string) bool { return r.unknownPool(v) != "" })
	}
	below := strings.TrimSuffix(name, "."+Canonical(r.w.Zone))
	place := below[strings.LastIndex(below, ".")+1:]
	return (r.knows(place) || strings.HasPrefix(place, "_") || strings.HasPrefix(place, "join-")) && r.unknownPools[name] == ""
}

// findObstacles divides the desired names into publishable ones and obstacles.
func (r *reconciler) findObstacles() {
	zone := newSurroundings(r.have)
	names := map[string][]RecordSet{}
	for _, s := range index(r.w.Sets) {
		names[s.Name] = append(names[s.Name], s)
	}
	for name, sets := range names {
		why := zone.blocked(name, sets)
		if why == "" && !r.mayWrite(name) {
			why = r.whose(name)
		}
		if why != "" {
			r.obstacles = append(r.obstacles, Obstacle{Name: name, Why: why})
			continue
		}
		r.open[name] = true
	}
	r.findHidden(zone)
	slices.SortFunc(r.obstacles, func(a, b Obstacle) int { return strings.Compare(a.Name, b.Name) })
}

// mayWrite reports whether the name is owned by us, is unused, or may be overwritten.
func (r *reconciler) mayWrite(name string) bool {
	_, ours := r.owners[name]
	return ours || !r.used[name] && !r.used[OwnerName(name)] || slices.Contains(r.takeOver, name)
}

func (r *reconciler) whose(name string) string {
	set, ok := r.have[setKey{OwnerName(name), TypeTXT}]
	if !ok {
		return "the name has DNS records that quorate did not create. Delete those records, or re-run with --overwrite to replace them"
	}
	owner, quorates := ParseOwnership(set.Values[0])
	switch {
	case !quorates || len(set.Values) != 1:
	case owner.Deployment == r.w.Deployment:
		return "the name is owned by a different quorate deployment that is also called " + owner.Deployment + ". Use another DNS zone, " +
			"or re-run with --overwrite to replace that deployment's DNS records"
	default:
		return "this DNS name is owned by deployment " + owner.Deployment + ". Use another DNS zone, or re-run with --overwrite to " +
			"replace that deployment's DNS records"
	}
	return "the ownership TXT record " + OwnerName(name) + " does not belong to this deployment (value: " + strings.Join(set.Values,
		", ") + "). Delete the TXT record, or re-run with --overwrite to replace it"
}

// managed returns the actual sets that may be changed, each with its cluster.
func (r *reconciler) managed() []RecordSet {
	var out []RecordSet
	for key, set := range r.have {
		owner, ours := r.owners[key.Name]
		if !managed(key.Type) || !ours && !r.open[key.Name] {
			continue
		}
		if ours {
			set.Cluster = cmp.Or(r.unknownPools[key.Name], owner.Cluster)
		}
		out = append(out, set)
	}
	return sorted(index(out))
}

// diff returns the allowed changes. A name is kept while its pod restarts, because an external zone's negative answers can be cached for
// a long time.
func (r *reconciler) diff() []Change {
	var wanted []RecordSet
	has := map[string]bool{}
	for _, s := range r.w.Sets {
		if name := Canonical(s.Name); r.open[name] {
			wanted = append(wanted, s)
			has[name] = true
		}
	}
	away := r.away(has)
	return slices.DeleteFunc(Diff(wanted, r.managed()), func(c Change) bool {
		return away[c.Name] || awayTargets(c, away) || r.blocked(c.Name) || !has[c.Name] && !r.mayGo(c.Name)
	})
}

func (r *reconciler) blocked(name string) bool {
	return slices.ContainsFunc(r.obstacles, func(o Obstacle) bool { return o.Name == name })
}

// away returns the names that have no desired records now, but have replicas that are not being removed.
func (r *reconciler) away(has map[string]bool) map[string]bool {
	away := map[string]bool{}
	for _, n := range r.w.Names {
		stays := func(id regions.ReplicaID) bool { return !slices.Contains(r.w.Retired, id) }
		if name := Canonical(n.Name); !has[name] && slices.ContainsFunc(n.Replicas, stays) {
			away[name] = true
		}
	}
	return away
}
