// Package planner turns the desired and observed state into a Plan: ordered steps across all clusters. Each step lists the replicas that
// it disrupts and the fault tolerance that remains while it runs.
//
// The package is pure: a Plan is plain data, the same input yields the same bytes, and nothing here reads a disk, the network or a clock.
// The engine (planner/rollout) executes the same value that was printed.
//
// Start with Build and the list of operations in plan_phases.go. Each operation (repairReplicas, updateReplicas, scaleUp, …) reads a
// planState and adds steps to a planBuilder. The step kinds are in step_kinds.go.
package planner

import (
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
)

// FormatVersion is the version of the plan's JSON document. Readers reject an unknown major version; minor versions only add fields.
const FormatVersion = "1.0"

// Plan is everything that a run will do, in order, as reviewed.
type Plan struct {
	FormatVersion string `json:"format_version"`
	Deployment    string `json:"deployment"`
	// Digest identifies what was reviewed: the topology, the desired objects and the approved field changes. Addresses and
	// health are not part of it.
	Digest   string        `json:"digest"`
	Goal     SurvivalGoal  `json:"promise"`
	ReadOnly bool          `json:"read_only,omitempty"` // built without dry runs, so it cannot be applied
	Clusters []ClusterView `json:"clusters"`
	// Removal is set if the plan removes replicas or clusters permanently.
	Removal *Removal `json:"removal,omitempty"`
	// Profile is set if the profile comes from a directory, unless the plan is empty or runs none of its commands.
	Profile *ProfileView `json:"profile,omitempty"`
	// RemovedClusters are the clusters that are being removed because the topology file no longer lists them.
	RemovedClusters []RemovedClusterView `json:"leavers,omitempty"`
	Preamble        []string             `json:"preamble,omitempty"` // what a run creates before its first step
	Steps           []Step               `json:"steps"`
	Objects         []ObjectChange       `json:"objects"`
	// Defaults are the omitted settings whose defaults the running deployment lacks.
	Defaults []ChangedDefault `json:"defaults,omitempty"`
	// Settings are the changes to database settings, in step order.
	Settings []SettingChange `json:"settings,omitempty"`
	DNS      DNSChanges      `json:"dns"`
	Notes    []string        `json:"notes,omitempty"`
	Refusals []Refusal       `json:"refusals,omitempty"`
	// LoadBalancers is set if the plan applies the topology to a deployment with load balancers, or deletes some.
	LoadBalancers *LoadBalancerSummary `json:"load_balancers,omitempty"`
	// StaleConfig lists the changed ConfigMaps and Secrets that running pods will not have read when the plan has finished.
	StaleConfig []StaleConfig `json:"stale_config,omitempty"`
	// Held has the steps that are deferred until all clusters are available, no volume is at risk, or members are replaced. The rest of
	// the plan runs.
	Held []DeferredStep `json:"held,omitempty"`
	// Unknown has the safety checks that could not be evaluated. AssumedSafe names the checks whose unknown results the user overrides.
	Unknown     []UnknownResult `json:"unknown,omitempty"`
	AssumedSafe []string        `json:"assumed_safe,omitempty"`
	// Stage is zero in a plan that was decoded. Read it through Lifecycle.
	Stage lifecycle.Stage `json:"-"`
	// Down are the members that were down when the plan was built.
	Down []regions.ReplicaID `json:"-"`
	// DisksAtRisk are the replicas that lose their volumes when their pods terminate, because their PVCs are terminating or lost.
	DisksAtRisk []regions.ReplicaID `json:"disks_at_risk,omitempty"`
	// ToReplace are the members that only `quorate replace` can recover.
	ToReplace []regions.ReplicaID `json:"to_replace,omitempty"`
	// ExcludedRegions are the unreachable regions that the user excluded from the lock quorum for this run.
	ExcludedRegions []string `json:"without,omitempty"`
	// ExpectsNodes is set if no step waits for a schedulable node, because nodes are added on demand.
	ExpectsNodes bool `json:"expects_nodes,omitempty"`
	// AcceptsOutage is set if the user accepts that the run leaves the database without a quorum.
	AcceptsOutage bool `json:"accepts_outage,omitempty"`
	// SkippedFields are the topology fields, such as rollout.backupCommand, whose checks were skipped during planning. The run makes them
	// first, and is refused if one fails.
	SkippedFields []string `json:"unasked,omitempty"`
	// RolledBackBy is the run that rolled back the pod templates that this plan re-applies at the user's request.
	RolledBackBy string `json:"taken_back,omitempty"`
	// Recovery is set if the plan restores or recovers the database (see BuildRecovery).
	Recovery *Recovery `json:"recovery,omitempty"`
	// Discards is set if the plan only deletes retained PVCs (see BuildDeleteRetainedPVCs).
	Discards bool `json:"discards,omitempty"`
	// CleansUp is set if the plan only cleans up tombstoned clusters, or drops their tombstones.
	CleansUp bool `json:"cleans_up,omitempty"`
	// Destroys is set if the plan removes the deployment from its clusters (see BuildDestroy).
	Destroys bool    `json:"destroys,omitempty"`
	Summary  Summary `json:"summary"`
	// Estimate estimates the run. It is nil if the plan is empty or refused.
	Estimate *RunEstimate `json:"outlook,omitempty"`
	// Request is what the plan was built for. It is nil in a plan that was decoded, which the engine then cannot build again.
	Request Request `json:"-"`
}

// Empty reports whether there is nothing to do. A plan with refusals is not empty.
func (p *Plan) Empty() bool { return len(p.Steps) == 0 && len(p.Refusals) == 0 }

// SurvivalGoal has the deployment's survival goal and its observed fault tolerance.
type SurvivalGoal struct {
	Failure       regions.Failure        `json:"failure"`
	WhileUpdating regions.Failure        `json:"while_updating"`
	Applies       bool                   `json:"in_force"` // false before the installation; see Plan.Lifecycle
	Source        string                 `json:"basis"`    // declared | live: the source of the zones and nodes
	SteadyState   regions.FaultTolerance `json:"at_rest"`  // with every replica ready
	Now           regions.FaultTolerance `json:"now"`      // without the replicas that are down or unreachable
	// Replication has the database's distinct replication rules, weakest first, which determine the steps' fault tolerance. If it is
	// empty, survive.voters applies.
	Replication []regions.ReplicationRule `json:"replication,omitempty"`
	// Conditional is set if the goal is met only if the replicas form one database, which the profile cannot verify.
	Conditional bool `json:"conditional,omitempty"`
	// Unverified is set if a query on which the fault tolerance depends has failed, so that it may be lower.
	Unverified bool `json:"unverified,omitempty"`
	// Guaranteed is set if the scheduling rules of the manifests guarantee less than Failure and WhileUpdating.
	Guaranteed *SchedulingGuarantee `json:"guaranteed,omitempty"`
	// Achievable is set if the system ranges or the replication rules limit the layout to less than Failure or WhileUpdating (see
	// regions.Layout.Baseline). The run then enforces it, so that the deployment can still be updated and repaired.
	Achievable *AchievableGoal `json:"achievable,omitempty"`
}

// AchievableGoal is the survival goal, lowered to what the layout tolerates.
type AchievableGoal struct {
	Failure       regions.Failure `json:"failure"`
	WhileUpdating regions.Failure `json:"while_updating"`
}

// SchedulingGuarantee has the failures that are tolerated wherever the scheduler places the replicas.
type SchedulingGuarantee struct {
	Failure       regions.Failure `json:"failure"`
	WhileUpdating regions.Failure `json:"while_updating"`
}

// ClusterView is one cluster as the planner observed it.
type ClusterView struct {
	Name      string `json:"name"`
	Region    string `json:"region"`
	Reachable bool   `json:"reachable"`
	Evacuated bool   `json:"evacuated,omitempty"` // its replicas stay stopped, and the plan skips it
	// ReasonNamespaceTerminating is set if the cluster's namespace is being deleted. The cluster counts as unreachable until the deletion
	// finishes.
	NamespaceGoes bool   `json:"namespace_goes,omitempty"`
	Error         string `json:"error,omitempty"`
	Version       string `json:"version,omitempty"`
	Sandbox       bool   `json:"sandbox,omitempty"`
}

// DNSChanges are the records that the run adds or removes. After may be empty, because a new replica has no address until its pod exists.
type DNSChanges struct {
	Zone    string       `json:"zone"`
	Changes []dns.Change `json:"changes"`
	// Primaries are the servers to which the records are written by DNS UPDATE while the plan runs (host:port).
	Primaries []string `json:"primaries,omitempty"`
}

// Summary counts the plan's object changes and affected replicas.
type Summary struct {
	Create     int `json:"create"`
	Update     int `json:"update"`
	Delete     int `json:"delete"`
	Disruptive int `json:"disruptive"`
	Added      int `json:"added"`             // replicas that the run starts, recovers or adds
	Removed    int `json:"removed,omitempty"` // replicas that are removed permanently
}

// ObjectChange is what changes in one object, field by field.
type ObjectChange struct {
	Cluster string            `json:"cluster"`
	Object  regions.ObjectRef `json:"object"`
	Action  string            `json:"action"` // create | update | delete | take-over
	Fields  []FieldChange     `json:"fields,omitempty"`
	// Note explains a special case, such as a client-side diff or shared ownership.
	Note string `json:"note,omitempty"`
}

// FieldChange is one field before and after; nil stands for an absent field.
type FieldChange struct {
	Path   string `json:"path"` // such as spec.template.spec.containers[db].image
	Before any    `json:"before,omitempty"`
	After  any    `json:"after,omitempty"`
	// By names the field manager that set the old value, and when, unless it was quorate.
	By string `json:"by,omitempty"`
}

// SettingChange is a database setting before and after a step.
type SettingChange struct {
	Step   string `json:"step"`
	Name   string `json:"name"`             // the database's name for the setting
	Before string `json:"before,omitempty"` // empty if unknown or unset
	After  string `json:"after,omitempty"`  // empty for the default
	// Unless is true if the step changes the setting only when it is unset.
	Unless bool `json:"unless_set,omitempty"`
	// Restart is true if the change takes effect only after a restart.
	Restart bool `json:"restart,omitempty"`
}

// Refusal is a reason why the plan may not run (exit code 12).
type Refusal struct {
	Code    string `json:"code"` // stable, such as scale-in
	Cluster string `json:"cluster,omitempty"`
	Step    string `json:"step,omitempty"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
	// Check names the safety check that refused, if the request itself is valid.
	Check string `json:"check,omitempty"`
	// Stranger describes the cluster that the context points to, if that is not the recorded cluster.
	Stranger *ClusterUIDMismatch `json:"stranger,omitempty"`
}
