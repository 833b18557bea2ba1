package regions

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Change is one thing that a run set out to change.
type Change struct {
	Kind  ChangeKind `json:"kind"`
	Where string     `json:"where,omitempty"` // a cluster, a region or a replica; empty: the deployment
	From  string     `json:"from,omitempty"`
	To    string     `json:"to,omitempty"`
}

// ChangeKind says what is changed. Another version of quorate may know others.
type ChangeKind string

// The kinds of changes.
const (
	ChangeInstalled    ChangeKind = "installed"
	ChangeVersion      ChangeKind = "version"      // of the database
	ChangeReplicas     ChangeKind = "replicas"     // their number
	ChangeResources    ChangeKind = "resources"    // of the database's container
	ChangeStorage      ChangeKind = "storage"      // the size of the volumes
	ChangeQuota        ChangeKind = "quota"        // of the database's data
	ChangeDisarmed     ChangeKind = "disarmed"     // nothing but the alarm of a database that was full
	ChangePods         ChangeKind = "pods"         // anything else in their template
	ChangeSettings     ChangeKind = "settings"     // anything else in the topology
	ChangeObjects      ChangeKind = "objects"      // other than StatefulSets
	ChangeRestarted    ChangeKind = "restarted"    // nothing but that
	ChangeRepaired     ChangeKind = "repaired"     // a replica that was down
	ChangeReplaced     ChangeKind = "replaced"     // the disk of a replica
	ChangeDiscarded    ChangeKind = "discarded"    // disks that were given up
	ChangeRecalled     ChangeKind = "recalled"     // replicas that were leaving
	ChangeProtection   ChangeKind = "protection"   // scale-in protection
	ChangeListed       ChangeKind = "listed"       // nothing but the list of members
	ChangeLeft         ChangeKind = "left"         // a cluster
	ChangeCertificates ChangeKind = "certificates" // of the replicas
	ChangeAuthority    ChangeKind = "authority"    // whom the replicas trust
	ChangeEvacuated    ChangeKind = "evacuated"
	ChangeRestored     ChangeKind = "restored"
	ChangeDrilled      ChangeKind = "drilled"
	ChangeRebuilt      ChangeKind = "rebuilt"
	ChangeReleased     ChangeKind = "released"
	ChangeHeld         ChangeKind = "held"
	ChangeFinalized    ChangeKind = "finalized"
	ChangeRemoved      ChangeKind = "removed"
)

// changeWords has what is said of each kind: with its values, and where one of them is missing.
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

// String says in a few words what is changed, as part of a line.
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

// Shrinks reports whether replicas leave for good by the change, while the deployment stays.
func (c Change) Shrinks() bool {
	from, errFrom := strconv.Atoi(c.From)
	to, errTo := strconv.Atoi(c.To)
	return c.Kind == ChangeLeft || c.Kind == ChangeReplicas && errFrom == nil && errTo == nil && to < from
}

// Brief joins the first changes of a run, and counts the others.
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

// RunChanges is what one run set out to change. It is not part of the run's own record, whose size decides how many runs a cluster keeps.
type RunChanges struct {
	Run     string   `json:"run"`
	Changes []Change `json:"changes"`
	// Progress has the stage of each change. Earlier versions of quorate do not record it.
	Progress []ChangeProgress `json:"progress,omitempty"`
}

// What a cluster keeps of changes is limited, as its runs are.
const (
	mostChanges     = 24
	mostChangeBytes = 12 << 10
)

// WithChanges puts what a run changes in front of what a cluster knows of others, and drops the oldest if there is too much.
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

// ChangesOf returns what a run set out to change, as most clusters that tell of it have it; nil if none does, or if they differ.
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
