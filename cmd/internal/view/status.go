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

// Status is the current state of a deployment, with its clusters in rollout order.
type Status struct {
	FormatVersion string `json:"format_version"`
	Deployment    string `json:"deployment"`
	// State is the most important condition. Sentence describes it and suggests a command.
	State         condition.Code   `json:"state"`
	Sentence      string           `json:"sentence"`
	Time          time.Time        `json:"time"`
	DatabaseID    string           `json:"database_id,omitempty"`
	Promise       regions.Failure  `json:"promise"`
	WhileUpdating regions.Failure  `json:"while_updating"`
	Exposure      regions.Exposure `json:"exposure"` // counting the replicas that are down now
	// Replication holds the database's rules from which the fault tolerance is computed, weakest first. If it is empty, survive.voters
	// applies.
	Replication []regions.Replication `json:"replication,omitempty"`
	Upgrade     *UpgradeStatus        `json:"upgrade,omitempty"`
	Pause       *regions.Pause        `json:"pause,omitempty"` // set while all runs are paused
	// SharedNames lists the host names that several replicas advertise, so that peers may reach the wrong one.
	SharedNames []planner.Namesakes `json:"shared_names,omitempty"`
	// WayOut is set if a run failed and a rollback would not be refused.
	WayOut *regions.WayOut `json:"way_out,omitempty"`
	// Unwell lists the problems that the database reports, or why it did not respond.
	Unwell []string `json:"unwell,omitempty"`
	// Corruption is omitted unless the database has an active corruption alarm.
	Corruption *planner.Corruption `json:"corruption,omitempty"`
	// MembershipChanges are in progress. Replacements are the replicas that can only return as new members.
	Moves   []MoveStatus  `json:"moves,omitempty"`
	Replace []Replacement `json:"replace,omitempty"`
	// DiskUsage is omitted until the database exists. Volumes lists those that differ from the topology.
	Fullness *fullness.Report `json:"fullness,omitempty"`
	Volumes  []VolumeStatus   `json:"volumes,omitempty"`
	// Certificates describes the certificate that expires first, if any.
	Certificates *CertificateStatus `json:"certificates,omitempty"`
	Zone         string             `json:"zone"`
	Authority    string             `json:"authority"`
	Clusters     []ClusterStatus    `json:"clusters"`
	// Wrong is set if a context points to a different cluster than the recorded one.
	Wrong string `json:"-"`
	// Unasked means that the database was not queried.
	Unasked bool `json:"-"`
	// Removes means that the profile can decommission members.
	Removes bool `json:"-"`
	// Wanted identifies the topology's StatefulSets (see [planner.SetsDigest]).
	Wanted string `json:"-"`
	// File is the topology file, if suggested commands need -f to find it.
	File string `json:"-"`
	// Died reports whether a run has exited although its lock has not expired. It may be nil.
	Died     func(run string) bool `json:"-"`
	topology *regions.Topology
	states   []regions.ClusterState // of the reachable clusters
	unsure   error                  // set if the state ConfigMaps disagree on the database ID
	podIPs   map[string][]string    // by the replica's DNS name
	certain  regions.Exposure       // counting the replicas of unreachable clusters as up
	tone     condition.Tone
	work     condition.Work // of the active run, if any
	summary  string         // the first part of Sentence
	next     string         // the rest of Sentence, if any
	still    bool           // for detecting changes in watch mode
}

// UpgradeStatus is an upgrade that can still be rolled back.
type UpgradeStatus struct {
	From string `json:"from"` // the previous version, such as 25.4
	// Until is the time after which the next apply finalizes the upgrade. It is omitted while replicas are being updated, or if the run
	// itself finalizes it.
	Until time.Time `json:"until,omitzero"`
}

func upgradeStatus(t *regions.Topology, states []regions.ClusterState) *UpgradeStatus {
	upgrade, until := planner.UpgradeOpen(t, states)
	if upgrade == nil {
		return nil
	}
	return &UpgradeStatus{From: upgrade.From, Until: until.UTC()}
}

// ClusterStatus is the status of one cluster.
type ClusterStatus struct {
	Name      string       `json:"name"`
	Region    string       `json:"region"`
	Reachable bool         `json:"reachable"`
	Error     string       `json:"error,omitempty"`
	Version   string       `json:"version,omitempty"`
	Lease     *LeaseStatus `json:"lease,omitempty"`
	Pools     []PoolStatus `json:"pools"`
	// Evacuation is set while the cluster is evacuated.
	Evacuation    *regions.Evacuation `json:"evacuation,omitempty"`
	NamespaceGoes bool                `json:"namespace_goes,omitempty"`
	// Leaves means that the cluster is no longer in the topology file. Context is then its recorded kubeconfig context.
	Leaves  bool   `json:"leaves,omitempty"`
	Context string `json:"context,omitempty"`
	// MemberList is closed, founding, open or missing. It is omitted if quorate manages no member list.
	MemberList string       `json:"member_list,omitempty"`
	Kept       []KeptStatus `json:"kept,omitempty"`
}

// LeaseStatus shows which run holds a cluster's lock.
type LeaseStatus struct {
	Held bool `json:"held"`
	// Expired means that the Lease was not renewed in time, by the local clock, so its holder has probably crashed.
	Expired bool      `json:"expired,omitempty"`
	Holder  string    `json:"holder,omitempty"`
	Renewed time.Time `json:"renewed,omitzero"`
	run     string    // the holder's ID
}

// PoolStatus is the status of one StatefulSet.
type PoolStatus struct {
	Name      string          `json:"name"`
	Want      int             `json:"want"`
	Replicas  int             `json:"replicas"`
	Partition int             `json:"partition"`
	Hold      string          `json:"hold"` // held | updating | not held | released | gone | not installed
	Members   []ReplicaStatus `json:"members"`
	// OtherVolumes means that the size or StorageClass in volumeClaimTemplates differs from the topology.
	OtherVolumes bool `json:"other_volumes,omitempty"`
	// BeingDeleted means that a finalizer blocks the deletion. PartitionState is then that of a missing StatefulSet.
	BeingDeleted bool `json:"being_deleted,omitempty"`
	byHand       bool // another field manager owns spec.replicas
}

// ReplicaStatus is the status of one replica.
type ReplicaStatus struct {
	ID       regions.ReplicaID `json:"id"`
	Ready    bool              `json:"ready"`
	Trouble  string            `json:"trouble,omitempty"`
	DiskGoes string            `json:"disk_goes,omitempty"` // why its volume would be lost if its pod terminated now
	Zone     string            `json:"zone,omitempty"`
	Node     string            `json:"node,omitempty"`
	Image    string            `json:"image,omitempty"`
	Revision string            `json:"revision,omitempty"`
	Updated  bool              `json:"updated"` // runs the newest template
	Name     string            `json:"name"`
	NameOK   string            `json:"name_state"` // right | wrong | unknown
	Answer   []string          `json:"answer,omitempty"`
	// NameError is set if the DNS server could not be queried.
	NameError string           `json:"name_error,omitempty"`
	Move      regions.MoveKind `json:"move,omitempty"`
	Unwanted  bool             `json:"unwanted,omitempty"` // not in the topology
}

// NewStatus builds a status from the observations.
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

// withoutSet handles a StatefulSet that was never created or was deleted. It may have orphaned pods.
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

// hold describes whether a template change could restart pods.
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
	if out.Move == "" { // during a membership change, a run deletes the PVC but retains the PV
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

// nothingThere reports whether all clusters are reachable and none has any part of the database.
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
