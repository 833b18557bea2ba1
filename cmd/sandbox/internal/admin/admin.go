// Package admin implements the simulator's admin API, which `sandbox db` and the tests use. It is JSON over HTTP on loopback,
// authenticated with a token that only the owner of the sandbox's directory can read. Start with [Client] and [NewHandler].
package admin

import (
	"maps"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/pods"
)

const (
	pathState    = "/v1/state"
	pathSettings = "/v1/settings"
)

// Settings are the simulated delays. They can be changed while the sandbox is running.
type Settings struct {
	Default  pods.Delays            `json:"default"`
	Clusters map[string]pods.Delays `json:"clusters"` // per-cluster overrides
	Database database.Settings      `json:"database"`
}

// DefaultSettings returns delays that are short, but long enough to make the order of events observable.
func DefaultSettings() Settings {
	return Settings{
		Default: pods.Delays{
			Start: 200 * time.Millisecond, Termination: 200 * time.Millisecond,
			CrashFirst: time.Second, CrashLongest: 10 * time.Second,
		},
		Clusters: map[string]pods.Delays{},
		Database: database.Settings{UnderReplicatedFor: time.Second, DeadAfter: 5 * time.Minute, HandOverFor: time.Second},
	}
}

// Of returns the cluster's delays, or the defaults if it has no override.
func (s Settings) Of(cluster string) pods.Delays {
	if delays, ok := s.Clusters[cluster]; ok {
		return delays
	}
	return s.Default
}

// Change is the request of `sandbox db set`. Nil fields are left unchanged. Durations are encoded as nanoseconds.
type Change struct {
	Cluster            string         `json:"cluster,omitempty"` // empty means all clusters
	StartDelay         *time.Duration `json:"start_delay_ns,omitempty"`
	PullDelay          *time.Duration `json:"pull_delay_ns,omitempty"`
	TerminationDelay   *time.Duration `json:"termination_delay_ns,omitempty"`
	CrashBackOff       *time.Duration `json:"crash_back_off_ns,omitempty"`
	UnderReplicatedFor *time.Duration `json:"under_replicated_for_ns,omitempty"`
	DeadAfter          *time.Duration `json:"dead_after_ns,omitempty"`
	HandOverFor        *time.Duration `json:"hand_over_for_ns,omitempty"`
}

// Apply returns the patched settings. A patch for all clusters also changes the per-cluster overrides.
func (c Change) Apply(s Settings) Settings {
	clusters := map[string]pods.Delays{}
	maps.Copy(clusters, s.Clusters)
	if c.Cluster != "" {
		clusters[c.Cluster] = c.delays(s.Of(c.Cluster))
	} else {
		s.Default = c.delays(s.Default)
		for name, delays := range clusters {
			clusters[name] = c.delays(delays)
		}
	}
	s.Clusters = clusters
	set(&s.Database.UnderReplicatedFor, c.UnderReplicatedFor)
	set(&s.Database.DeadAfter, c.DeadAfter)
	set(&s.Database.HandOverFor, c.HandOverFor)
	return s
}

func (c Change) delays(d pods.Delays) pods.Delays {
	set(&d.Start, c.StartDelay)
	set(&d.Pull, c.PullDelay)
	set(&d.Termination, c.TerminationDelay)
	if c.CrashBackOff != nil {
		d.CrashFirst, d.CrashLongest = *c.CrashBackOff, 10**c.CrashBackOff
	}
	return d
}

func set(target *time.Duration, value *time.Duration) {
	if value != nil {
		*target = *value
	}
}

// State is the output of `sandbox db state --output json`.
type State struct {
	FormatVersion string     `json:"format_version"`
	Sandbox       string     `json:"sandbox"`
	Now           time.Time  `json:"now"`
	Settings      Settings   `json:"settings"`
	Databases     []Database `json:"databases"`
}

// Database describes one simulated database.
type Database struct {
	Number          int             `json:"number"`
	ClusterID       string          `json:"cluster_id"` // empty until initialised
	Initialised     bool            `json:"initialised"`
	Forgotten       bool            `json:"forgotten"` // all of its volumes have been deleted
	Quorate         bool            `json:"quorate"`
	UnderReplicated bool            `json:"under_replicated"`
	InitsAccepted   int             `json:"inits_accepted"`
	Inits           []database.Init `json:"inits"` // includes rejected attempts
	Nodes           []Node          `json:"nodes"`
}

// Node describes one database node: a volume and the pod that uses it.
type Node struct {
	NodeID     int        `json:"node_id"` // 0 until the node has joined
	Cluster    string     `json:"cluster"`
	Namespace  string     `json:"namespace"`
	Pod        string     `json:"pod"`
	PodUID     string     `json:"pod_uid"` // empty while no pod uses the volume
	PVC        string     `json:"pvc"`     // UID of the first PVC bound to the volume; empty after the volume is deleted
	Address    string     `json:"address"`
	Locality   string     `json:"locality"`
	Build      string     `json:"build"`
	Membership string     `json:"membership"` // active, decommissioning or decommissioned
	Live       bool       `json:"live"`
	Ready      bool       `json:"ready"`
	StartedAt  time.Time  `json:"started_at"`
	DownSince  *time.Time `json:"down_since,omitempty"`
}

// Describe returns a snapshot of the simulation at the given time.
func Describe(sandbox string, settings Settings, world *database.World, now time.Time) State {
	state := State{FormatVersion: "1.0", Sandbox: sandbox, Now: now, Settings: settings, Databases: []Database{}}
	for _, d := range world.Databases {
		view := world.View(d, nil, now)
		described := Database{
			Number: d.Number, ClusterID: d.ClusterID, Initialised: d.ClusterID != "", Forgotten: d.Forgotten,
			Quorate: d.ClusterID != "" && view.Quorate(), Inits: d.Inits, Nodes: []Node{},
			UnderReplicated: view.UnderReplicated(),
		}
		for _, init := range d.Inits {
			if init.Accepted {
				described.InitsAccepted++
			}
		}
		for _, m := range d.Members {
			node := Node{
				NodeID: m.NodeID, Cluster: m.Cluster, Namespace: m.Namespace, Pod: m.Pod, PodUID: m.PodUID, PVC: m.Disk,
				Address: m.Address, Locality: m.Locality, Build: m.Build, StartedAt: m.StartedAt,
				Membership: m.Membership(), Live: m.Live(now), Ready: world.Ready(m.PodUID, now),
			}
			if m.PodUID == "" {
				node.DownSince = &m.DownSince
			}
			described.Nodes = append(described.Nodes, node)
		}
		state.Databases = append(state.Databases, described)
	}
	return state
}
