// Package evidence names the facts on which safety checks depend, and records whether each of them is known. The facts themselves are
// fields of planner.Input, whose zero values cannot tell "no problem" from "the query failed".
package evidence

import "maps"

// Kind is one query, or one group of queries that succeed or fail together. Its value is stable, and appears in JSON output.
type Kind string

// The kinds of evidence that the database supplies.
const (
	Replication      Kind = "replication-rules"
	Placement        Kind = "voter-placement"
	Groups           Kind = "replication-groups"
	Identities       Kind = "database-ids"
	Reports          Kind = "replica-reports"
	Quorum           Kind = "quorum-reports"
	Members          Kind = "member-list"
	DataVersion      Kind = "data-version"
	DataSizes        Kind = "data-sizes"
	Hashes           Kind = "data-hashes"
	DiskUsage        Kind = "disk-usage"
	RemovalDryRun    Kind = "removal-dry-run"
	UpgradeBlockers  Kind = "upgrade-blockers"
	Leadership       Kind = "leadership"
	SwitchoverTarget Kind = "switchover-target"
	Configuration    Kind = "configuration"
	Scripts          Kind = "scripts"
	Proxies          Kind = "proxies"
	Archive          Kind = "archive"
	Survivors        Kind = "survivor-positions"
	Health           Kind = "database-health" // a run has its own health checks
	Participation    Kind = "participation"
	Slots            Kind = "replication-slots"
	Accounts         Kind = "accounts"
	Imports          Kind = "imports"
)

// The kinds of evidence that Kubernetes or an external program supplies.
const (
	Objects           Kind = "objects" // the observation itself, which the caller makes
	ConfigMaps        Kind = "configmaps"
	StateKeys         Kind = "state-configmap"
	Backup            Kind = "latest-backup"
	WriteDryRuns      Kind = "write-dry-runs"
	ExpansionDryRuns  Kind = "expansion-dry-runs"
	VolumePermissions Kind = "volume-permissions"
	RetainedVolumes   Kind = "retained-volumes"
	GeneratedSecret   Kind = "generated-secret"
)

// IsFromDatabase reports whether collecting the evidence runs a command in a replica, which needs pods/exec.
func (k Kind) IsFromDatabase() bool {
	switch k {
	case Objects, ConfigMaps, StateKeys, Backup, WriteDryRuns, ExpansionDryRuns, VolumePermissions, RetainedVolumes, GeneratedSecret:
		return false
	default:
		return true
	}
}

// Description names the evidence in a sentence.
func (k Kind) Description() string {
	if text := map[Kind]string{
		Replication: "the database's replication rules", Placement: "the placement of the database's voters",
		Identities: "the replicas' database IDs", Reports: "the replicas' quorum status", Quorum: "the replicas' quorum status",
		Members: "the database's member list", DataVersion: "the database's data version", DataSizes: "the members' data sizes",
		DiskUsage: "the database's disk usage", RemovalDryRun: "the result of the database's dry run of the removal",
		ConfigMaps: "the ConfigMaps that the database's pods use", StateKeys: "the state ConfigMaps",
		Health: "the database's health", Participation: "which replicas vote and acknowledge commits",
		Slots: "the state of the replication slots", Accounts: "the databases, roles and connection Secrets",
		Archive: "the state of archiving", Imports: "the state of imports",
		Hashes: "the hashes of the members' data", Groups: "the placement of the replication groups",
		Backup: "the time of the latest backup", Objects: "the clusters' objects, or compare them with the topology",
	}[k]; text != "" {
		return text
	}
	return string(k)
}

// Status says whether a kind of evidence is known, or why it is not.
type Status string

// The statuses. The zero value is never mistaken for a result.
const (
	NotQueried  Status = ""
	Known       Status = "known"
	Failed      Status = "failed"      // an error, a timeout or unparsable output
	Forbidden   Status = "forbidden"   // RBAC, --read-only or an unapproved profile does not permit the query
	Unsupported Status = "unsupported" // the profile or the caller has no such query
)

// Result is the outcome of collecting one kind of evidence.
type Result struct {
	Status Status
	// Cause explains every status except Known and NotQueried. It may contain untrusted text.
	Cause string
}

// Log has the result for each kind of evidence that was queried. It is nil if no collector has run.
type Log map[Kind]Result

// IsKnown reports whether the evidence was collected.
func (l Log) IsKnown(k Kind) bool { return l[k].Status == Known }

// With returns a copy of the log with one result replaced. Logs are never modified, because copies of a planner.Input share them.
func (l Log) With(k Kind, r Result) Log {
	out := make(Log, len(l)+1)
	maps.Copy(out, l)
	out[k] = r
	return out
}
