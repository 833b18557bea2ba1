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
	stateURLPath    = "/v1/state"
	settingsURLPath = "/v1/settings"
)

// Settings are the simulated delays. They can be changed while the sandbox is running.
type Settings struct {
	Default  pods.LifecycleDelays            `json:"default"`
	Clusters map[string]pods.LifecycleDelays `json:"clusters"` // per-cluster overrides
	Database database.Settings               `json:"database"`
}

// DefaultSettings returns delays that are short, but long enough to make the order of events observable.
func DefaultSettings() Settings {
	return Settings{
		Default: pods.LifecycleDelays{
			Start: 200 * time.Millisecond, Termination: 200 * time.Millisecond,
			InitialCrashBackoff: time.Second, MaxCrashBackoff: 10 * time.Second,
		},
		Clusters: map[string]pods.LifecycleDelays{},
		Database: database.Settings{UnderReplicatedFor: time.Second, DeadAfter: 5 * time.Minute, DecommissionDuration: time.Second},
	}
}

// DelaysForCluster returns the cluster's delays, or the defaults if it has no override.
func (s Settings) DelaysForCluster(cluster string) pods.LifecycleDelays {
	if delays, ok := s.Clusters[cluster]; ok {
		return delays
	}
	return s.Default
}

// SettingsPatch is the request of `sandbox db set`. Nil fields are left unchanged. Durations are encoded as nanoseconds.
type SettingsPatch struct {
	Cluster              string         `json:"cluster,omitempty"` // empty means all clusters
	StartDelay           *time.Duration `json:"start_delay_ns,omitempty"`
	PullDelay            *time.Duration `json:"pull_delay_ns,omitempty"`
	TerminationDelay     *time.Duration `json:"termination_delay_ns,omitempty"`
	CrashBackOff         *time.Duration `json:"crash_back_off_ns,omitempty"`
	UnderReplicatedFor   *time.Duration `json:"under_replicated_for_ns,omitempty"`
	DeadAfter            *time.Duration `json:"dead_after_ns,omitempty"`
	DecommissionDuration *time.Duration `json:"hand_over_for_ns,omitempty"`
}

// Apply returns the patched settings. A patch for all clusters also changes the per-cluster overrides.
func (c SettingsPatch) Apply(s Settings) Settings {
	clusters := map[string]pods.LifecycleDelays{}
	maps.Copy(clusters, s.Clusters)
	if c.Cluster != "" {
		clusters[c.Cluster] = c.applyToDelays(s.DelaysForCluster(c.Cluster))
	} else {
		s.Default = c.applyToDelays(s.Default)
		for name, delays := range clusters {
			clusters[name] = c.applyToDelays(delays)
		}
	}
	s.Clusters = clusters
	setIfNotNil(&s.Database.UnderReplicatedFor, c.UnderReplicatedFor)
	setIfNotNil(&s.Database.DeadAfter, c.DeadAfter)
	setIfNotNil(&s.Database.DecommissionDuration, c.DecommissionDuration)
	return s
}

func (c SettingsPatch) applyToDelays(d pods.LifecycleDelays) pods.LifecycleDelays {
	setIfNotNil(&d.Start, c.StartDelay)
	setIfNotNil(&d.Pull, c.PullDelay)
	setIfNotNil(&d.Termination, c.TerminationDelay)
	if c.CrashBackOff != nil {
		d.InitialCrashBackoff, d.MaxCrashBackoff = *c.CrashBackOff, 10**c.CrashBackOff
	}
	return d
}

func setIfNotNil(target *time.Duration, value *time.Duration) {
	if value != nil {
		*target = *value
	}
}

// State is the output of `sandbox db state --output json`.
type State struct {
	FormatVersion string           `json:"format_version"`
	Sandbox       string           `json:"sandbox"`
	Now           time.Time        `json:"now"`
	Settings      Settings         `json:"settings"`
	Databases     []DatabaseStatus `json:"databases"`
}

// DatabaseStatus describes one simulated database.
type DatabaseStatus struct {
	Number          int                    `json:"number"`
	ClusterID       string                 `json:"cluster_id"` // empty until initialised
	Initialised     bool                   `json:"initialised"`
	Deleted         bool                   `json:"forgotten"` // all of its volumes have been deleted
	HasQuorum       bool                   `json:"quorate"`
	UnderReplicated bool                   `json:"under_replicated"`
	InitsAccepted   int                    `json:"inits_accepted"`
	Inits           []database.InitAttempt `json:"inits"` // includes rejected attempts
	Nodes           []NodeStatus           `json:"nodes"`
}

// NodeStatus describes one database node: a volume and the pod that uses it.
type NodeStatus struct {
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

// BuildState returns a snapshot of the simulation at the given time.
func BuildState(sandbox string, settings Settings, simulation *database.Simulation, now time.Time) State {
	state := State{FormatVersion: "1.0", Sandbox: sandbox, Now: now, Settings: settings, Databases: []DatabaseStatus{}}
	for _, d := range simulation.Databases {
		view := simulation.ViewFrom(d, nil, now)
		status := DatabaseStatus{
			Number: d.Number, ClusterID: d.ClusterID, Initialised: d.ClusterID != "", Deleted: d.Deleted,
			HasQuorum: d.ClusterID != "" && view.HasQuorum(), Inits: d.InitAttempts, Nodes: []NodeStatus{},
			UnderReplicated: view.IsUnderReplicated(),
		}
		for _, init := range d.InitAttempts {
			if init.Accepted {
				status.InitsAccepted++
			}
		}
		for _, m := range d.Members {
			node := NodeStatus{
				NodeID: m.NodeID, Cluster: m.Cluster, Namespace: m.Namespace, Pod: m.Pod, PodUID: m.PodUID, PVC: m.VolumeID,
				Address: m.Address, Locality: m.Locality, Build: m.Build, StartedAt: m.StartedAt,
				Membership: m.Membership(), Live: m.IsLive(now), Ready: simulation.IsPodReady(m.PodUID, now),
			}
			if m.PodUID == "" {
				node.DownSince = &m.DownSince
			}
			status.Nodes = append(status.Nodes, node)
		}
		state.Databases = append(state.Databases, status)
	}
	return state
}
