package regions

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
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
	ChangeInstalled    ChangeKind = "installed"
	ChangeVersion      ChangeKind = "version"   // of the database
	ChangeReplicas     ChangeKind = "replicas"  // the replica count
	ChangeResources    ChangeKind = "resources" // of the database container
	ChangeStorage      ChangeKind = "storage"   // the volume size
	ChangeQuota        ChangeKind = "quota"     // the data quota
	ChangeDisarmed     ChangeKind = "disarmed"  // only the database's quota alarm was disarmed
	ChangePods         ChangeKind = "pods"      // anything else in the pod template
	ChangeSettings     ChangeKind = "settings"  // anything else in the topology
	ChangeObjects      ChangeKind = "objects"   // other than StatefulSets
	ChangeRestarted    ChangeKind = "restarted" // a restart with no other change
	ChangeRepaired     ChangeKind = "repaired"  // a replica that was down
	ChangeReplaced     ChangeKind = "replaced"  // a replica's volume
	ChangeDiscarded    ChangeKind = "discarded" // retained volumes
	ChangeRecalled     ChangeKind = "recalled"
	ChangeProtection   ChangeKind = "protection"
	ChangeListed       ChangeKind = "listed" // only the member list changed
	ChangeLeft         ChangeKind = "left"
	ChangeCertificates ChangeKind = "certificates" // of the replicas
	ChangeAuthority    ChangeKind = "authority"
	ChangeEvacuated    ChangeKind = "evacuated"
	ChangeRestored     ChangeKind = "restored"
	ChangeDrilled      ChangeKind = "drilled"
	ChangeRebuilt      ChangeKind = "rebuilt"
	ChangeReleased     ChangeKind = "released"
	ChangeHeld         ChangeKind = "held"
	ChangeFinalized    ChangeKind = "finalized"
	ChangeRemoved      ChangeKind = "removed"
)

// changeWords has two descriptions for each kind: one with all values, and an optional fallback for when a value is missing.
func changeWords() map[ChangeKind][2]string {
	return map[ChangeKind][2]string{
		ChangeInstalled:    {"installed {to}", "installed"},
		ChangeVersion:      {"{from} → {to}", "version {to}"},
		ChangeReplicas:     {"{where} {from} → {to} replicas", "{where} {to} replicas"},
		ChangeResources:    {"resources"},
		ChangeStorage:      {"storage {from} → {to}", "storage"},
		ChangeQuota:        {"data quota {from} → {to}", "data quota"},
		ChangeDisarmed:     {"alarm disarmed"},
		ChangePods:         {"pod template"},
		ChangeSettings:     {"other settings"},
		ChangeObjects:      {"{to}", "other objects"},
		ChangeRestarted:    {"restart of {where}", "restart"},
		ChangeRepaired:     {"{where} repaired"},
		ChangeReplaced:     {"{where} replaced"},
		ChangeDiscarded:    {"retained volumes of {where} deleted", "retained volumes deleted"},
		ChangeRecalled:     {"removal of {where} cancelled"},
		ChangeProtection:   {"scale-in protection {to}", "scale-in protection"},
		ChangeListed:       {"member list"},
		ChangeLeft:         {"{where} removed"},
		ChangeCertificates: {"certificates renewed"},
		ChangeAuthority:    {"CA rotation"},
		ChangeEvacuated:    {"{where} evacuated"},
		ChangeRestored:     {"{where} restored"},
		ChangeDrilled:      {"drill: {to}", "drill"},
		ChangeRebuilt:      {"{where} rebuilt"},
		ChangeReleased:     {"{where} partition released"},
		ChangeHeld:         {"{where} partition pinned again"},
		ChangeFinalized:    {"upgrade finalized"},
		ChangeRemoved:      {"removed"},
	}
}

// String describes the change in a few words.
func (c Change) String() string {
	words, known := changeWords()[c.Kind]
	if !known {
		return InLine(string(c.Kind))
	}
	text := words[0]
	for place, value := range map[string]string{"{where}": c.Where, "{from}": c.From, "{to}": c.To} {
		if value == "" && words[1] != "" && strings.Contains(text, place) {
			text = words[1]
		}
	}
	return strings.NewReplacer("{where}", InLine(c.Where), "{from}", InLine(c.From), "{to}", InLine(c.To)).Replace(text)
}

// Shrinks reports whether the change permanently removes replicas or a cluster, but not the whole deployment.
func (c Change) Shrinks() bool {
	from, errFrom := strconv.Atoi(c.From)
	to, errTo := strconv.Atoi(c.To)
	return c.Kind == ChangeLeft || c.Kind == ChangeReplicas && errFrom == nil && errTo == nil && to < from
}

// Brief joins the first changes, up to limit, and counts the rest.
func Brief(changes []Change, most int) string {
	var out []string
	for _, c := range changes[:min(most, len(changes))] {
		out = append(out, c.String())
	}
	text := strings.Join(out, ", ")
	if more := len(changes) - most; more > 0 {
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
	mostChanges     = 24
	mostChangeBytes = 12 << 10
)

// WithChanges adds a run's changes to a cluster's list, and drops the oldest entries beyond the limits.
func WithChanges(known []RunChanges, run string, changes []Change) []RunChanges {
	if len(changes) == 0 {
		return known
	}
	mine := RunChanges{Run: cut(run, mostWord)}
	for _, c := range changes[:min(len(changes), mostChanges)] {
		mine.Changes = append(mine.Changes, Change{c.Kind, cut(c.Where, mostWord), cut(c.From, mostWord), cut(c.To, mostWord)})
	}
	others := slices.DeleteFunc(slices.Clone(known), func(k RunChanges) bool { return k.Run == mine.Run })
	out := append([]RunChanges{mine}, others...)
	for out = out[:min(len(out), mostRuns)]; len(out) > 1; out = out[:len(out)-1] {
		if text, err := json.Marshal(out); err == nil && len(text) <= mostChangeBytes {
			break
		}
	}
	return out
}

// ChangesOf returns a run's changes as a majority of the clusters that recorded any have them, or nil.
func ChangesOf(states []ClusterState, run string) []Change {
	var told [][]Change
	for _, s := range states {
		for _, known := range s.Record.Changes {
			if known.Run == run {
				told = append(told, known.Changes)
			}
		}
	}
	if changes, times := commonest(told, slices.Equal); 2*times > len(told) {
		return changes
	}
	return nil
}
