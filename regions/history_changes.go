package regions

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
)

// Change is one planned change of a run.
type Change struct {
	Kind  ChangeKind `json:"kind"`
	Where string     `json:"where,omitempty"` // a cluster, region or replica; empty for the whole deployment
	From  string     `json:"from,omitempty"`
	To    string     `json:"to,omitempty"`
}

// ChangeKind is the kind of a Change. Other versions of quorate may record further kinds.
type ChangeKind string

// The kinds of changes.
const (
	ChangeInstalled         ChangeKind = "installed"
	ChangeVersion           ChangeKind = "version"   // of the database
	ChangeReplicas          ChangeKind = "replicas"  // the replica count
	ChangeResources         ChangeKind = "resources" // of the database container
	ChangeStorage           ChangeKind = "storage"   // the volume size
	ChangeQuota             ChangeKind = "quota"     // the data quota
	ChangeAlarmDisarmed     ChangeKind = "disarmed"  // only the database's quota alarm was disarmed
	ChangePods              ChangeKind = "pods"      // anything else in the pod template
	ChangeSettings          ChangeKind = "settings"  // anything else in the topology
	ChangeObjects           ChangeKind = "objects"   // other than StatefulSets
	ChangeRestarted         ChangeKind = "restarted" // a restart with no other change
	ChangeRepaired          ChangeKind = "repaired"  // a replica that was down
	ChangeReplaced          ChangeKind = "replaced"  // a replica's volume
	ChangeVolumesDeleted    ChangeKind = "discarded" // retained volumes
	ChangeRemovalCancelled  ChangeKind = "recalled"
	ChangeScaleInProtection ChangeKind = "protection"
	ChangeProfile           ChangeKind = "profile" // a directory profile was approved
	ChangeMemberList        ChangeKind = "listed"  // only the member list changed
	ChangeClusterRemoved    ChangeKind = "left"
	ChangeClusterCleanedUp  ChangeKind = "cleaned-up" // a tombstoned cluster
	ChangeTombstoneDropped  ChangeKind = "tombstone-dropped"
	ChangeCertificates      ChangeKind = "certificates" // of the replicas
	ChangeCARotated         ChangeKind = "authority"
	ChangeEvacuated         ChangeKind = "evacuated"
	ChangeRestored          ChangeKind = "restored"
	ChangeDrilled           ChangeKind = "drilled"
	ChangeRebuilt           ChangeKind = "rebuilt"
	ChangePartitionUnpinned ChangeKind = "released"
	ChangePartitionPinned   ChangeKind = "held"
	ChangeFinalized         ChangeKind = "finalized"
	ChangeRemoved           ChangeKind = "removed"
	ChangeDataRestored      ChangeKind = "data-restored" // from a snapshot
	ChangeRecovered         ChangeKind = "recovered"     // from a surviving member
	ChangeRestoreUndone     ChangeKind = "restore-undone"
	ChangeDatabaseID        ChangeKind = "database-id" // a different ID was accepted
	ChangeLeader            ChangeKind = "leader"
	ChangeLeaderRegions     ChangeKind = "leader-regions"
	ChangeConfiguration     ChangeKind = "configuration"
	ChangeAccounts          ChangeKind = "accounts"
	ChangeImport            ChangeKind = "import" // Where is the database, and To the action
	ChangeFenced            ChangeKind = "fenced"
	ChangeLoadBalancers     ChangeKind = "load-balancers"
	ChangeAssumedSafe       ChangeKind = "assumed-safe"    // --assume-safe named a safety check
	ChangeAcceptedOutage    ChangeKind = "accepted-outage" // --expect-unavailable let a repair stop a needed replica
)

// changeTemplates has two descriptions for each kind: one with all values, and an optional fallback for when a value is missing.
func changeTemplates() map[ChangeKind][2]string {
	return map[ChangeKind][2]string{
		ChangeInstalled:         {"installed {to}", "installed"},
		ChangeVersion:           {"{from} → {to}", "version {to}"},
		ChangeReplicas:          {"{where} {from} → {to} replicas", "{where} {to} replicas"},
		ChangeResources:         {"resources"},
		ChangeStorage:           {"storage {from} → {to}", "storage"},
		ChangeQuota:             {"data quota {from} → {to}", "data quota"},
		ChangeAlarmDisarmed:     {"alarm disarmed"},
		ChangePods:              {"pod template"},
		ChangeSettings:          {"other settings"},
		ChangeObjects:           {"{to}", "other objects"},
		ChangeRestarted:         {"restart of {where}", "restart"},
		ChangeRepaired:          {"{where} repaired"},
		ChangeReplaced:          {"{where} replaced"},
		ChangeVolumesDeleted:    {"retained volumes of {where} deleted", "retained volumes deleted"},
		ChangeRemovalCancelled:  {"removal of {where} cancelled"},
		ChangeScaleInProtection: {"scale-in protection {to}", "scale-in protection"},
		ChangeProfile:           {"profile approved"},
		ChangeMemberList:        {"member list"},
		ChangeClusterRemoved:    {"{where} removed"},
		ChangeClusterCleanedUp:  {"{where} cleaned up"},
		ChangeTombstoneDropped:  {"tombstone of {where} dropped"},
		ChangeCertificates:      {"certificates renewed"},
		ChangeCARotated:         {"CA rotation"},
		ChangeEvacuated:         {"{where} evacuated"},
		ChangeRestored:          {"{where} restored"},
		ChangeDrilled:           {"drill: {to}", "drill"},
		ChangeRebuilt:           {"{where} rebuilt"},
		ChangePartitionUnpinned: {"{where} partition released"},
		ChangePartitionPinned:   {"{where} partition pinned again"},
		ChangeFinalized:         {"upgrade finalized"},
		ChangeRemoved:           {"removed"},
		ChangeDataRestored:      {"snapshot restored"},
		ChangeRecovered:         {"rebuilt from a survivor"},
		ChangeRestoreUndone:     {"restore undone"},
		ChangeDatabaseID:        {"database ID accepted"},
		ChangeLeader:            {"switchover to {where}"},
		ChangeLeaderRegions:     {"preferred leader regions"},
		ChangeConfiguration:     {"database configuration"},
		ChangeAccounts:          {"databases, roles or passwords updated", "roles"},
		ChangeImport:            {"import of {where}: {to}", "import"},
		ChangeFenced:            {"{where} fenced"},
		ChangeLoadBalancers:     {"load balancers"},
		ChangeAssumedSafe:       {"check {to} assumed safe"},
		ChangeAcceptedOutage:    {"outage accepted for a repair"},
	}
}

// String describes the change in a few words.
func (c Change) String() string {
	templates, known := changeTemplates()[c.Kind]
	if !known {
		return texts.SafeValue(string(c.Kind))
	}
	text := templates[0]
	for token, value := range map[string]string{"{where}": c.Where, "{from}": c.From, "{to}": c.To} {
		if value == "" && templates[1] != "" && strings.Contains(text, token) {
			text = templates[1]
		}
	}
	return strings.NewReplacer("{where}", texts.SafeValue(c.Where), "{from}", texts.SafeValue(c.From), "{to}",
		texts.SafeValue(c.To)).Replace(text)
}

// IsScaleDown reports whether the change permanently removes replicas or a cluster, but not the whole deployment.
func (c Change) IsScaleDown() bool {
	from, errFrom := strconv.Atoi(c.From)
	to, errTo := strconv.Atoi(c.To)
	return c.Kind == ChangeClusterRemoved || c.Kind == ChangeReplicas && errFrom == nil && errTo == nil && to < from
}

// SummarizeChanges joins the first changes, up to limit, and counts the rest.
func SummarizeChanges(changes []Change, limit int) string {
	out := lists.Map(changes[:min(limit, len(changes))], Change.String)
	text := strings.Join(out, ", ")
	if more := len(changes) - limit; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// RunChanges are the planned changes of one run. They are separate from RunRecord, whose size determines how many runs fit in the
// history.
type RunChanges struct {
	Run     string   `json:"run"`
	Changes []Change `json:"changes"`
	// Progress has the stage of each change. Earlier versions of quorate do not record it.
	Progress []ChangeProgress `json:"progress,omitempty"`
}

// Limits of the change history.
const (
	maxChangesPerRun      = 24
	maxChangeHistoryBytes = 12 << 10
)

// PrependRunChanges adds a run's changes to a cluster's list, and drops the oldest entries beyond the limits.
func PrependRunChanges(known []RunChanges, run string, changes []Change) []RunChanges {
	if len(changes) == 0 {
		return known
	}
	entry := RunChanges{Run: truncateBytes(run, maxFieldBytes)}
	for _, c := range changes[:min(len(changes), maxChangesPerRun)] {
		entry.Changes = append(entry.Changes, Change{c.Kind, truncateBytes(c.Where, maxFieldBytes), truncateBytes(c.From,
			maxFieldBytes), truncateBytes(c.To, maxFieldBytes)})
	}
	others := slices.DeleteFunc(slices.Clone(known), func(k RunChanges) bool { return k.Run == entry.Run })
	out := append([]RunChanges{entry}, others...)
	for out = out[:min(len(out), maxRecordedRuns)]; len(out) > 1; out = out[:len(out)-1] {
		if text, err := json.Marshal(out); err == nil && len(text) <= maxChangeHistoryBytes {
			break
		}
	}
	return out
}

// RecordedChanges returns a run's changes as a majority of the clusters that recorded any have them, or nil.
func RecordedChanges(states []ClusterState, run string) []Change {
	var recorded [][]Change
	for _, s := range states {
		for _, known := range s.Stored.Changes {
			if known.Run == run {
				recorded = append(recorded, known.Changes)
			}
		}
	}
	if changes, times := mostCommon(recorded, slices.Equal); 2*times > len(recorded) {
		return changes
	}
	return nil
}
