// Package planner turns what is wanted and what was seen into a Plan: ordered steps over all clusters. Each step says what it
// disrupts, and what could still fail safely while it runs.
//
// The package is pure: a Plan is plain data, the same input gives the same bytes, and nothing here reads a disk, a network or a
// clock. What is shown and what is run cannot differ, since the engine (planner/rollout) runs the very value that was printed.
//
// Every operation (install, repair, update, scaleOut, retire, …) is a function in a file of its own. It reads a picture, which
// never changes, and adds its steps to a draft. Build calls the operations in their order.
package planner

import (
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// FormatVersion is the version of the plan's JSON document. Readers refuse an unknown major version; minor versions only add to
// the format.
const FormatVersion = "1.0"

// Plan is everything that a run will do, in order, as reviewed.
type Plan struct {
	FormatVersion string `json:"format_version"`
	Deployment    string `json:"deployment"`
	// Digest identifies what was reviewed: the topology, the desired objects and the approved field changes. Addresses and
	// health are not part of it.
	Digest   string        `json:"digest"`
	Promise  Promise       `json:"promise"`
	ReadOnly bool          `json:"read_only,omitempty"` // made without dry runs: it can be read, but not run
	Clusters []ClusterView `json:"clusters"`
	// Removal is set if the plan removes replicas or clusters permanently.
	Removal *Removal `json:"removal,omitempty"`
	// Leavers are the clusters that the topology's file no longer has.
	Leavers  []LeaverView   `json:"leavers,omitempty"`
	Preamble []string       `json:"preamble,omitempty"` // what a run creates before its first step
	Steps    []Step         `json:"steps"`
	Objects  []ObjectChange `json:"objects"`
	// Settings are those that the steps change in the database itself, in their order.
	Settings []SettingChange `json:"settings,omitempty"`
	DNS      DNSChanges      `json:"dns"`
	Notes    []string        `json:"notes,omitempty"`
	Refusals []Refusal       `json:"refusals,omitempty"`
	// Held has the steps that are put off until every cluster answers again, no disk is at risk or members are replaced, while the rest
	// of the plan runs.
	Held []Held `json:"held,omitempty"`
	// DisksAtRisk are the replicas whose disks go when their pods end: their volume claims are being deleted, or their volumes are lost.
	DisksAtRisk []regions.ReplicaID `json:"disks_at_risk,omitempty"`
	// ToReplace are the members that stay out until `quorate replace` brings them back.
	ToReplace []regions.ReplicaID `json:"to_replace,omitempty"`
	// Without are regions that do not answer and that people gave up for this run: their clusters have no vote in its lock.
	Without []string `json:"without,omitempty"`
	// ExpectsNodes: no step waits for a node that could take a replica back, since nodes are added once pods need them.
	ExpectsNodes bool `json:"expects_nodes,omitempty"`
	// Unasked are fields of the topology by which a program or the database decides whether the plan may run, such as
	// rollout.backupCommand, if nobody has asked yet. The run asks before anything else, and is refused if the answer forbids
	// it.
	Unasked []string `json:"unasked,omitempty"`
	// TakenBack is the run that put back what was there before the pod templates of this plan. They run again because somebody
	// asked for that.
	TakenBack string `json:"taken_back,omitempty"`
	// Discards: it deletes disks that were given up, and does nothing else (BuildDiscard).
	Discards bool `json:"discards,omitempty"`
	// Destroys: it removes the deployment from its clusters (BuildDestroy).
	Destroys bool    `json:"destroys,omitempty"`
	Summary  Summary `json:"summary"`
	// Outlook says how long the run takes, for whom it waits, and how to take it back. It is absent if there is no run.
	Outlook *Outlook `json:"outlook,omitempty"`
}

// Empty reports whether there is nothing to do. A plan with refusals is not empty.
func (p *Plan) Empty() bool { return len(p.Steps) == 0 && len(p.Refusals) == 0 }

// Promise says what the deployment promises to survive, and what it does survive, judged by what was seen.
type Promise struct {
	Failure       regions.Failure  `json:"failure"`
	WhileUpdating regions.Failure  `json:"while_updating"`
	InForce       bool             `json:"in_force"` // false before the first initialisation: nothing is promised
	Basis         string           `json:"basis"`    // declared | live: where the zones and nodes come from
	AtRest        regions.Exposure `json:"at_rest"`  // with every replica up
	Now           regions.Exposure `json:"now"`      // without the replicas that are down or cannot be seen
	// Replication has the database's own rules by which the exposure of the steps is computed: one of each kind, the weakest
	// first. Without any, survive.voters applies.
	Replication []regions.Replication `json:"replication,omitempty"`
	// Guaranteed is set if the scheduling rules of the manifests guarantee less than Failure and WhileUpdating.
	Guaranteed *Guarantee `json:"guaranteed,omitempty"`
}

// Guarantee has the failures that are tolerated wherever the scheduler places the replicas.
type Guarantee struct {
	Failure       regions.Failure `json:"failure"`
	WhileUpdating regions.Failure `json:"while_updating"`
}

// ClusterView is one cluster as the planner saw it.
type ClusterView struct {
	Name      string `json:"name"`
	Region    string `json:"region"`
	Reachable bool   `json:"reachable"`
	Evacuated bool   `json:"evacuated,omitempty"` // its replicas have to stay away, and the plan leaves it alone
	// NamespaceGoes: it answers, but its namespace is being deleted. It counts as unreachable until that is over.
	NamespaceGoes bool   `json:"namespace_goes,omitempty"`
	Error         string `json:"error,omitempty"`
	Version       string `json:"version,omitempty"`
	Sandbox       bool   `json:"sandbox,omitempty"`
}

// DNSChanges are the names that the run adds or removes. The addresses of a new replica are not known before its pod exists, so
// After may be empty.
type DNSChanges struct {
	Zone    string       `json:"zone"`
	Changes []dns.Change `json:"changes"`
	// Primaries are the servers to which the records are written by DNS UPDATE while the plan runs (host:port).
	Primaries []string `json:"primaries,omitempty"`
}

// Summary counts objects by what happens to them, and the disruptive steps.
type Summary struct {
	Create     int `json:"create"`
	Update     int `json:"update"`
	Delete     int `json:"delete"`
	Disruptive int `json:"disruptive"`
	Added      int `json:"added"`             // replicas that the run starts, brings back or adds
	Removed    int `json:"removed,omitempty"` // replicas that leave for good
}

// ObjectChange is what changes in one object, field by field.
type ObjectChange struct {
	Cluster string            `json:"cluster"`
	Object  regions.ObjectRef `json:"object"`
	Action  string            `json:"action"` // create | update | delete | take-over
	Fields  []FieldChange     `json:"fields,omitempty"`
	// Note says what is unusual: a client-side difference, a shared ownership.
	Note string `json:"note,omitempty"`
}

// FieldChange is one field before and after; nil stands for an absent field.
type FieldChange struct {
	Path   string `json:"path"` // such as spec.template.spec.containers[db].image
	Before any    `json:"before,omitempty"`
	After  any    `json:"after,omitempty"`
	// By says who set the value before, and when, if it was not quorate.
	By string `json:"by,omitempty"`
}

// SettingChange is a setting of the database itself before and after a step.
type SettingChange struct {
	Step   string `json:"step"`
	Name   string `json:"name"`             // as the database calls it
	Before string `json:"before,omitempty"` // empty: not known, or not set
	After  string `json:"after,omitempty"`  // empty: its default
	// Unless: it stays as it is if somebody has set it already.
	Unless bool `json:"unless_set,omitempty"`
}

// Refusal is a reason why the plan may not run (exit code 12).
type Refusal struct {
	Code    string `json:"code"` // stable, such as scale-in
	Cluster string `json:"cluster,omitempty"`
	Step    string `json:"step,omitempty"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
	// Stranger is the cluster that answers instead, if a cluster is refused as the wrong one.
	Stranger *Stranger `json:"stranger,omitempty"`
}
