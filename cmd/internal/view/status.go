package view

import (
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/fullness"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Status is the present state, in the order of the topology's rollout.
type Status struct {
	FormatVersion string `json:"format_version"`
	Deployment    string `json:"deployment"`
	// State is what matters most now, and Sentence says it, with the command that helps.
	State         condition.Code   `json:"state"`
	Sentence      string           `json:"sentence"`
	Time          time.Time        `json:"time"`
	DatabaseID    string           `json:"database_id,omitempty"`
	Promise       regions.Failure  `json:"promise"`
	WhileUpdating regions.Failure  `json:"while_updating"`
	Exposure      regions.Exposure `json:"exposure"` // with the replicas that are down now
	// Replication has the database's own rules by which the exposure is computed, the weakest first. Without any, survive.voters applies.
	Replication []regions.Replication `json:"replication,omitempty"`
	Upgrade     *UpgradeStatus        `json:"upgrade,omitempty"`
	Pause       *regions.Pause        `json:"pause,omitempty"` // because of which all runs wait
	// names that several replicas advertise, so that the others may reach the wrong one
	SharedNames []planner.Namesakes `json:"shared_names,omitempty"`
	// WayOut is what can be put back after a failed run. It is left out if no run failed, or if a rollback would be refused.
	WayOut *regions.WayOut `json:"way_out,omitempty"`
	// Unwell is what the database itself says is not well, or why it did not answer.
	Unwell []string `json:"unwell,omitempty"`
	// Corruption is omitted unless the database has an active corruption alarm.
	Corruption *planner.Corruption `json:"corruption,omitempty"`
	// Moves are the replicas that are half in or half out, and Replace those that come back only as new members.
	Moves   []MoveStatus  `json:"moves,omitempty"`
	Replace []Replacement `json:"replace,omitempty"`
	// Fullness is left out while there is no database. Volumes are those that are not as the topology says.
	Fullness *fullness.Report `json:"fullness,omitempty"`
	Volumes  []VolumeStatus   `json:"volumes,omitempty"`
	// Certificates is about the first of the replicas' certificates to end. It is left out if there are none to report.
	Certificates *CertificateStatus `json:"certificates,omitempty"`
	Zone         string             `json:"zone"`
	Authority    string             `json:"authority"`
	Clusters     []ClusterStatus    `json:"clusters"`
	// Wrong says that a context leads to another cluster than the one on record.
	Wrong string `json:"-"`
	// Unasked says that nobody asked the database how it is.
	Unasked bool `json:"-"`
	// Removes says that the profile knows how to take a member out of the database.
	Removes bool `json:"-"`
	// Wanted is the digest of the StatefulSets that the topology asks for now (planner.SetsDigest).
	Wanted string `json:"-"`
	// File is the topology, if a command that does not name it might read another one.
	File string `json:"-"`
	// Died tells that a run has ended although its lock has not yet; nil: nobody knows.
	Died     func(run string) bool  `json:"-"`
	topology *regions.Topology      // for names
	states   []regions.ClusterState // of clusters that answered
	unsure   error                  // whether the records agree on which database it is
	podIPs   map[string][]string    // replica name → its pod's addresses
	certain  regions.Exposure       // with the replicas of silent clusters counted as running
	tone     condition.Tone
	work     condition.Work // of the run at work; empty: there is none
	summary  string         // Sentence up to the next step
	next     string         // the rest of Sentence; empty: there is no next step
	still    bool           // leave out what changes with the time alone
}

// UpgradeStatus is an upgrade that can still be taken back.
type UpgradeStatus struct {
	From string `json:"from"` // the version that can be put back, such as 25.4
	// Until is the time after which the next apply finalizes the upgrade. It is left out while replicas are still being
	// updated, or if the run itself finalizes it.
	Until time.Time `json:"until,omitzero"`
}

func upgradeStatus(t *regions.Topology, states []regions.ClusterState) *UpgradeStatus {
	upgrade, until := planner.UpgradeOpen(t, states)
	if upgrade == nil {
		return nil
	}
	return &UpgradeStatus{From: upgrade.From, Until: until.UTC()}
}

// ClusterStatus is one cluster.
type ClusterStatus struct {
	Name      string       `json:"name"`
	Region    string       `json:"region"`
	Reachable bool         `json:"reachable"`
	Error     string       `json:"error,omitempty"`
	Version   string       `json:"version,omitempty"`
	Lease     *LeaseStatus `json:"lease,omitempty"`
	Pools     []PoolStatus `json:"pools"`
	// Evacuation keeps the cluster's replicas away. It is left out if there is none.
	Evacuation *regions.Evacuation `json:"evacuation,omitempty"`
	// NamespaceGoes: somebody deleted the namespace, and everything in it is about to go.
	NamespaceGoes bool `json:"namespace_goes,omitempty"`
	// Leaves: the topology's file no longer has the cluster. Context is where it is looked for then.
	Leaves  bool   `json:"leaves,omitempty"`
	Context string `json:"context,omitempty"`
	// MemberList is closed, founding, open or missing. It is left out if runs write none.
	MemberList string       `json:"member_list,omitempty"`
	Kept       []KeptStatus `json:"kept,omitempty"`
}

// LeaseStatus says which run keeps others out.
type LeaseStatus struct {
	Held bool `json:"held"`
	// Expired: the holder has not renewed the Lease for its whole duration, by this machine's clock, so that run is probably dead.
	Expired bool      `json:"expired,omitempty"`
	Holder  string    `json:"holder,omitempty"`
	Renewed time.Time `json:"renewed,omitzero"`
	run     string    // the holder's ID
}

// PoolStatus is one StatefulSet.
type PoolStatus struct {
	Name      string          `json:"name"`
	Want      int             `json:"want"`
	Replicas  int             `json:"replicas"`
	Partition int             `json:"partition"`
	Hold      string          `json:"hold"` // held | updating | not held | released | gone | not installed
	Members   []ReplicaStatus `json:"members"`
	// OtherVolumes: its volumeClaimTemplates have another size or class than the topology says.
	OtherVolumes bool `json:"other_volumes,omitempty"`
	// BeingDeleted: it was deleted, and a finalizer still keeps it. Hold is then as if it were gone.
	BeingDeleted bool `json:"being_deleted,omitempty"`
	byHand       bool // somebody else has set its number of replicas
}

// ReplicaStatus is one replica.
type ReplicaStatus struct {
	ID       regions.ReplicaID `json:"id"`
	Ready    bool              `json:"ready"`
	Trouble  string            `json:"trouble,omitempty"`
	DiskGoes string            `json:"disk_goes,omitempty"` // why its disk would go if its pod ended now
	Zone     string            `json:"zone,omitempty"`
	Node     string            `json:"node,omitempty"`
	Image    string            `json:"image,omitempty"`
	Revision string            `json:"revision,omitempty"`
	Updated  bool              `json:"updated"` // runs the newest template
	Name     string            `json:"name"`
	NameOK   string            `json:"name_state"` // right | wrong | unknown
	Answer   []string          `json:"answer,omitempty"`
	// NameError says why the name server could not be asked.
	NameError string           `json:"name_error,omitempty"`
	Move      regions.MoveKind `json:"move,omitempty"`
	Unwanted  bool             `json:"unwanted,omitempty"` // the topology does not have it
}

// NewStatus collects what was observed.
func NewStatus(t *regions.Topology, observed []planner.Observation, now time.Time, rules ...regions.Replication) *Status {
	s := &Status{
		FormatVersion: planner.FormatVersion, Deployment: t.Metadata.Name, Time: now.UTC(),
		Promise: t.Spec.Survive.Failure, WhileUpdating: t.Spec.Survive.WhileUpdating,
		Zone: t.Spec.DNS.Zone, topology: t, podIPs: map[string][]string{},
	}
	for _, c := range t.OrderedClusters() {
		o := find(observed, c.Name)
		s.Moves = append(s.Moves, movesOf(o.State)...)
		s.Clusters = append(s.Clusters, s.cluster(c, o))
		if e, evacuated := planner.EvacuationOf(c.Name, observed, now); evacuated && !c.Leaves {
			s.Clusters[len(s.Clusters)-1].Evacuation = &e
		}
		if o.Unreachable != "" {
			continue
		}
		s.states = append(s.states, o.State)
	}
	s.DatabaseID, s.unsure = regions.RecordedDatabase(s.states)
	s.Replication = regions.Kinds(rules)
	s.Exposure, s.SharedNames = planner.ExposureShown(rules, t, s.states, nil), planner.SharedNames(t, s.states)
	s.certain, s.Replace = s.withoutSilence(), roster{s}.replacements()
	s.Upgrade, s.Certificates, s.Pause = upgradeStatus(t, s.states), certificateStatus(t, s.states), regions.Paused(s.states)
	return s
}

func find(observed []planner.Observation, cluster string) planner.Observation {
	for _, o := range observed {
		if o.Cluster == cluster {
			return o
		}
	}
	return planner.Observation{Cluster: cluster, Unreachable: "not contacted"}
}

func (s *Status) cluster(c regions.Cluster, o planner.Observation) ClusterStatus {
	out := ClusterStatus{
		Name: c.Name, Region: s.topology.RegionOf(c.Name), Reachable: o.Unreachable == "", Error: o.Unreachable,
		Version: o.State.ServerVersion, Lease: leaseStatus(o.State.Lease, s.Time), Pools: []PoolStatus{},
		NamespaceGoes: o.State.NamespaceTerminating, MemberList: listIn(o.State), Kept: keptIn(o.State),
	}
	if c.Leaves {
		out.Leaves, out.Context = true, c.Context
	}
	if o.Unreachable != "" || c.Leaves && len(o.State.StatefulSets) == 0 {
		return out
	}
	for _, p := range s.topology.Pools(c) {
		out.Pools = append(out.Pools, s.pool(o.State, p))
	}
	return out
}

func leaseStatus(l *regions.LeaseState, now time.Time) *LeaseStatus {
	if l == nil {
		return nil
	}
	if l.Holder == "" {
		return &LeaseStatus{}
	}
	return &LeaseStatus{
		Held: true, Expired: now.After(l.Expires()), Holder: cmp.Or(l.HolderInfo, l.Holder), Renewed: l.RenewTime.UTC(), run: l.Holder,
	}
}

func (s *Status) pool(state regions.ClusterState, size regions.PoolSize) PoolStatus {
	out := PoolStatus{Name: size.Name, Want: size.Replicas, Members: []ReplicaStatus{}}
	set := planner.FindSet(state, size.Name)
	if set == nil {
		return s.withoutSet(state, out)
	}
	out.Replicas, out.Partition, out.Hold = set.Replicas, set.Partition, hold(state, set)
	out.byHand = len(set.ReplicasManagers) > 0 && !slices.Contains(set.ReplicasManagers, planner.RolloutManager)
	for ordinal := range set.Replicas {
		replica := s.replica(state, set, regions.ReplicaID{Cluster: state.Cluster, Pool: size.Name, Ordinal: ordinal})
		replica.Unwanted = ordinal >= size.Replicas
		out.Members = append(out.Members, replica)
	}
	return out
}

// withoutSet returns the status of a pool whose StatefulSet was never created, or is gone. Its pods may run on without it.
func (s *Status) withoutSet(state regions.ClusterState, out PoolStatus) PoolStatus {
	out.Hold, out.BeingDeleted = "not installed", slices.Contains(state.Ending, out.Name)
	if state.Record.Database.Installed != "" {
		out.Hold = "gone"
	}
	for _, pod := range state.Adrift(out.Name) {
		out.Hold, out.Replicas = "gone", out.Replicas+1
		replica := s.replica(state, &regions.StatefulSetState{UpdateRevision: pod.Revision}, pod.ID)
		if pod.Up() {
			replica.Ready, replica.Trouble = true, ""
		}
		out.Members = append(out.Members, replica)
	}
	return out
}

// hold says in a word whether a change of the template could move pods.
func hold(state regions.ClusterState, set *regions.StatefulSetState) string {
	switch {
	case planner.Released(state, *set):
		return "released"
	case set.Partition >= set.Replicas:
		return "held"
	case set.CurrentRevision != set.UpdateRevision:
		return "updating"
	}
	return "not held"
}

func (s *Status) replica(state regions.ClusterState, set *regions.StatefulSetState, id regions.ReplicaID) ReplicaStatus {
	out := ReplicaStatus{ID: id, Name: strings.TrimSuffix(dns.ReplicaName(s.topology, id), "."), NameOK: nameUnknown}
	out.Trouble = strings.TrimPrefix(planner.BlockerVerbatim(state, id, planner.ConditionReady), id.String()+": ")
	out.Ready, out.Move = out.Trouble == "", roster{s}.moveOf(id)
	if out.Move == "" { // otherwise a run has deleted its claim, and keeps the disk
		out.DiskGoes = strings.TrimPrefix(planner.DiskGoes(state, id), id.String()+": ")
	}
	if pod := planner.FindPod(state, id); pod != nil {
		out.Zone, out.Node, out.Image, out.Revision = pod.Zone, pod.Node, pod.Image, pod.Revision
		out.Updated = pod.Revision == set.UpdateRevision
		s.podIPs[out.Name] = pod.IPs
	}
	return out
}

func (s *Status) silent() bool {
	return slices.ContainsFunc(s.Clusters, func(c ClusterStatus) bool { return !c.Reachable })
}

// nothingThere tells whether all clusters answered, and none has anything of the database.
func (s *Status) nothingThere() bool {
	return !s.silent() && s.DatabaseID == "" && s.unsure == nil && !slices.ContainsFunc(s.states, func(state regions.ClusterState) bool {
		return len(state.StatefulSets)+len(state.Pods)+len(state.Claims) > 0 || state.Record.Database.Installed != ""
	})
}

// JSON prints the status as one document.
func (s *Status) JSON(w io.Writer) error {
	s.judge()
	return document(w, s)
}
