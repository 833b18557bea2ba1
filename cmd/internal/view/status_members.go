package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// roster is the part of a status about database members and the retained PVCs of removed ones.
type roster struct{ *Status }

// Replacement is a replica that probably can only return as a new member.
type Replacement struct {
	ID      regions.ReplicaID `json:"id"`
	Reason  string            `json:"reason"` // disk-lost | never-started | no-disk | keeps-failing
	Why     string            `json:"why"`
	Command string            `json:"command"`
	// Needs is a setting that the topology must have before Command works.
	Needs string `json:"needs,omitempty"`
}

// Reasons to replace a replica.
const (
	diskLost     = "disk-lost"
	neverStarted = "never-started"
	noDisk       = "no-disk"
	keepsFailing = "keeps-failing"
)

// KeptStatus is the retained PVC of a removed member.
type KeptStatus struct {
	Claim   string            `json:"claim"`
	Replica regions.ReplicaID `json:"replica"`
	Since   time.Time         `json:"since,omitzero"`
	Size    string            `json:"size,omitempty"`
	Left    bool              `json:"left,omitempty"` // a scale-up would reuse the PVC
}

func keptIn(state regions.ClusterState) []KeptStatus {
	var out []KeptStatus
	for _, k := range state.Kept {
		if !k.Terminating {
			out = append(out, KeptStatus{Claim: k.Claim, Replica: k.Replica, Since: k.Since.UTC(), Size: k.Size, Left: k.Left})
		}
	}
	return out
}

// States of the member list, which determine what a replica with an empty volume may do.
const (
	listClosed   = "closed"
	listMissing  = "missing"
	listFounding = "founding"
	listOpen     = "open"
)

// listIn returns "" if the cluster has no member list or no replica that needs one.
func listIn(state regions.ClusterState) string {
	switch list := state.MemberList; {
	case list == nil, list.Missing() && len(state.StatefulSets) == 0:
		return ""
	case list.Missing():
		return listMissing
	case list.Founds():
		return listFounding
	case list.Open():
		return listOpen
	}
	return listClosed
}

// listTrouble returns "" if there is no problem. The list may be open only during bootstrap, or while a member joins in that cluster.
func (s roster) listTrouble(c ClusterStatus) string {
	joins := slices.ContainsFunc(s.Moves, func(m MoveStatus) bool { return m.ID.Cluster == c.Name && m.Kind != regions.MoveLeaves })
	switch {
	case c.MemberList == listMissing:
		return fmt.Sprintf("the member list is missing in %s (ConfigMap %s), so pods in that cluster that use this ConfigMap cannot "+
			"start", c.Name, regions.MemberListName(s.Deployment))
	case c.MemberList == listFounding && regions.HoldsData(s.topology, s.states):
		return "the member list in " + c.Name + " still allows bootstrapping, so replicas with empty volumes would bootstrap a second " +
			"database"
	case c.MemberList == listOpen && !joins:
		return "the member list in " + c.Name + " still allows new members to join, so a replica that loses its data could rejoin under " +
			"its old member ID with an empty volume"
	}
	return ""
}

// list prefers a missing list to an open one.
func (s roster) list() *condition.List {
	var out *condition.List
	for _, c := range s.Clusters {
		if what, missing := s.listTrouble(c), c.MemberList == listMissing; what != "" && (out == nil || missing && !out.Missing) {
			out = &condition.List{What: what, Missing: missing}
		}
	}
	return out
}

// replacements skips replicas with a membership change in progress.
func (s roster) replacements() []Replacement {
	if !regions.HoldsData(s.topology, s.states) {
		return nil
	}
	var out []Replacement
	for _, r := range s.topology.Replicas() {
		at := slices.IndexFunc(s.states, func(state regions.ClusterState) bool { return state.Cluster == r.ID.Cluster })
		evacuated := slices.ContainsFunc(s.Clusters, func(c ClusterStatus) bool { return c.Name == r.ID.Cluster && c.Evacuation != nil })
		if at < 0 || evacuated || s.states[at].Record.MoveOf(r.ID) != nil {
			continue
		}
		reason, why := s.toReplace(s.states[at], r.ID)
		if reason == "" {
			continue
		}
		one := Replacement{ID: r.ID, Reason: reason, Why: why, Command: "quorate replace " + r.ID.String()}
		if s.topology.DeclaresMembers() {
			one.Needs = "membership: " + regions.MembershipDynamic
		}
		out = append(out, one)
	}
	return out
}

// toReplace returns empty strings if there is no known reason to replace the replica.
func (s roster) toReplace(state regions.ClusterState, id regions.ReplicaID) (reason, why string) {
	pod, set := planner.FindPod(state, id), planner.FindSet(state, id.Pool)
	if pod != nil && pod.Up() {
		return "", ""
	}
	if why := regions.LostDisk(state, id); why != "" {
		return diskLost, why
	}
	if !s.topology.RunsListMembers() || set == nil || state.MemberList.Missing() {
		return "", "" // `quorate apply` must run first
	}
	return outsider(state, id, *set, pod)
}

// outsider explains why a replica cannot join a database that has a member list, if that is known.
func outsider(state regions.ClusterState, id regions.ReplicaID, set regions.StatefulSetState, pod *regions.PodState) (reason, why string) {
	members := state.Members.Of(id)
	counted := len(members) > 0 || state.Members == nil && id.Ordinal < state.Record.Returning[id.Pool]
	switch {
	case len(members.Unstarted()) > 0:
		return neverStarted, "it has not started since the installation"
	case counted && pod == nil && id.Ordinal >= set.Replicas && len(regions.DisksOf(state, id, time.Time{})) == 0:
		return noDisk, "it is still a database member, but its PVC no longer exists"
	case pod != nil && pod.KeepsEnding() && pod.Revision == set.CurrentRevision: // the template is known to work
		return keepsFailing, "its pod is crash-looping, possibly because its volume is empty or corrupt"
	}
	return "", ""
}

// diskGoes reports whether a replica's volume is about to be lost, but is not lost yet.
func (s roster) diskGoes(m ReplicaStatus) bool {
	return m.DiskGoes != "" && !slices.ContainsFunc(s.Replace, func(r Replacement) bool { return r.ID == m.ID && r.Reason == diskLost })
}

// help suggests the next step. A crash loop alone does not prove that the volume is the cause.
func (s roster) help(r Replacement) string {
	switch {
	case r.Needs != "":
		return "set `" + r.Needs + "` in the topology, then run `" + r.Command + "`"
	case r.Reason == keepsFailing:
		return "check `" + s.look(r.ID, true) + "`. If the volume is the cause, run `" + r.Command + "`"
	}
	return "run `" + r.Command + "` to replace it with a new member"
}

func (s roster) replace() []condition.Replace {
	var out []condition.Replace
	for _, r := range s.Replace {
		out = append(out, condition.Replace{Replica: r.ID.String(), Why: r.Why, Next: s.help(r)})
	}
	return out
}

// surplus describes replicas beyond the topology's count that are not being removed yet, or returns "".
func (s roster) surplus(c ClusterStatus, p PoolStatus) string {
	waits := func(m ReplicaStatus) bool { return m.Unwanted && m.Move == "" }
	if c.Evacuation != nil || c.Leaves || !slices.ContainsFunc(p.Members, waits) {
		return ""
	}
	text := fmt.Sprintf("StatefulSet %s/%s has %d replicas while the topology specifies %d", c.Name, p.Name, p.Replicas, p.Want)
	switch {
	case s.topology.DeclaresMembers():
		return text + ". To scale down, first set `membership: " + regions.MembershipDynamic + "` in the topology"
	case !s.Removes || p.byHand:
		return text + "; run `quorate plan` for details"
	}
	return text + "; run `quorate apply` to scale down"
}

func leavesText(c ClusterStatus) string {
	text := fmt.Sprintf("cluster %s (context %s) is no longer in the topology; run `quorate apply` to remove it from the deployment",
		c.Name, regions.InLine(c.Context))
	if !c.Reachable {
		text += ". If the cluster is permanently lost, run `quorate apply --exclude-region " + c.Region + "`"
	}
	return text
}

// leftClaim warns about a retained PVC that still has its original name.
func leftClaim(cluster string, k KeptStatus) string {
	return fmt.Sprintf("PVC %s in %s holds the data of a removed member. Scaling up the StatefulSet manually would start that member "+
		"again. Delete the PVC with `quorate volumes delete %[2]s/%[1]s`", regions.InLine(k.Claim), cluster)
}

func (s roster) firstLeftClaim() string {
	for _, c := range s.Clusters {
		if at := slices.IndexFunc(c.Kept, func(k KeptStatus) bool { return k.Left }); at >= 0 {
			return leftClaim(c.Name, c.Kept[at])
		}
	}
	return ""
}

// listLine returns the member list's problem with a hint, unless the summary has it.
func (s roster) listLine(c ClusterStatus) string {
	what := s.listTrouble(c)
	switch {
	case s.work == condition.Installing, strings.Contains(s.Sentence, what):
		return ""
	case c.MemberList == listFounding && slices.ContainsFunc(s.Replace, func(r Replacement) bool { return r.Reason == neverStarted }):
		return what + ". quorate can disable bootstrapping only after every member has started or been replaced"
	}
	return what + "; run `quorate apply` to fix it"
}

func (s roster) memberLines(style Style, c ClusterStatus) []string {
	var out []string
	add := func(colour, line string) {
		if !strings.Contains(s.Sentence, line) {
			out = append(out, style.paint(colour, line))
		}
	}
	add(yellow, s.listLine(c))
	for _, m := range s.Moves {
		if m.ID.Cluster == c.Name {
			add(yellow, regions.InLine(m.ID.String())+" "+m.words())
		}
	}
	for _, r := range s.Replace {
		said := strings.Contains(s.Sentence, r.Why) && strings.Contains(s.Sentence, s.help(r))
		if r.ID.Cluster == c.Name && !said && s.Wrong == "" && s.work != condition.Installing {
			add(red, r.ID.String()+" is down: "+r.Why+"; "+s.help(r))
		}
	}
	for _, p := range c.Pools {
		if s.work != condition.Shrinking {
			add(yellow, s.surplus(c, p))
		}
	}
	for _, k := range c.Kept {
		if k.Left {
			add(yellow, leftClaim(c.Name, k))
		}
	}
	return out
}

func (s roster) keptLine() string {
	n := 0
	for _, c := range s.Clusters {
		n += len(c.Kept)
	}
	if n == 0 {
		return ""
	}
	return count(n, "PVC of a removed member is retained", "PVCs of removed members are retained") + "; see `quorate volumes`"
}
