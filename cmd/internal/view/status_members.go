package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// membersSection is the part of a status about database members and the retained PVCs of removed ones.
type membersSection struct{ *Status }

// ReplicaReplacement is a replica that probably can only return as a new member.
type ReplicaReplacement struct {
	ID      regions.ReplicaID `json:"id"`
	Reason  string            `json:"reason"` // disk-lost | never-started | no-disk | keeps-failing | member-removed
	Why     string            `json:"why"`
	Command string            `json:"command"`
	// Needs is a setting that the topology must have before Command works.
	Needs string `json:"needs,omitempty"`
}

// Reasons to replace a replica.
const (
	reasonDiskLost      = "disk-lost"
	reasonNeverStarted  = "never-started"
	reasonNoDisk        = "no-disk"
	reasonCrashLooping  = "keeps-failing"
	reasonMemberRemoved = "member-removed"
)

// RetainedPVCStatus is the retained PVC of a removed member.
type RetainedPVCStatus struct {
	PVC             string            `json:"claim"`
	Replica         regions.ReplicaID `json:"replica"`
	Since           time.Time         `json:"since,omitzero"`
	Size            string            `json:"size,omitempty"`
	HasOriginalName bool              `json:"left,omitempty"`    // a scale-up would reuse the PVC
	Staging         bool              `json:"staging,omitempty"` // a restore prepared the PVC, and no replica has used it
}

func retainedPVCsIn(state regions.ClusterState) []RetainedPVCStatus {
	var out []RetainedPVCStatus
	for _, k := range state.RetainedPVCs {
		if !k.Terminating {
			out = append(out, RetainedPVCStatus{
				PVC: k.PVC, Replica: k.Replica, Since: k.Since.UTC(), Size: k.Size,
				HasOriginalName: k.HasReplicaName, Staging: k.Staged,
			})
		}
	}
	return out
}

// States of the member list, which determine what a replica with an empty volume may do.
const (
	memberListClosed        = "closed"
	memberListMissing       = "missing"
	memberListBootstrapping = "founding"
	memberListOpen          = "open"
)

// memberListState returns "" if the cluster has no member list or no replica that needs one.
func memberListState(state regions.ClusterState) string {
	switch list := state.MemberList; {
	case list == nil, list.IsMissing() && len(state.StatefulSets) == 0:
		return ""
	case list.IsMissing():
		return memberListMissing
	case list.Bootstraps():
		return memberListBootstrapping
	case list.IsOpen():
		return memberListOpen
	}
	return memberListClosed
}

// describeMemberListProblem returns "" if there is no problem. The list may be open only during bootstrap, or while a member joins in
// that cluster.
func (s membersSection) describeMemberListProblem(c ClusterStatus) string {
	joins := slices.ContainsFunc(s.MembershipChanges, func(m MembershipChangeStatus) bool {
		return m.ID.Cluster == c.Name &&
			m.Kind != regions.MemberLeaving
	})
	switch {
	case c.MemberList == memberListMissing:
		return fmt.Sprintf("the member list is missing in %s (ConfigMap %s), so pods in that cluster that use this ConfigMap cannot "+
			"start", c.Name, regions.MemberListName(s.Deployment))
	case c.MemberList == memberListBootstrapping && regions.DatabaseHasData(s.topology, s.states):
		return "the member list in " + c.Name + " still allows bootstrapping, so replicas with empty volumes would bootstrap a second " +
			"database"
	case c.MemberList == memberListOpen && !joins:
		return "the member list in " + c.Name + " still allows new members to join, so a replica that loses its data could rejoin under " +
			"its old member ID with an empty volume"
	}
	return ""
}

// worstMemberListProblem prefers a missing list to an open one.
func (s membersSection) worstMemberListProblem() *condition.MemberListProblem {
	var out *condition.MemberListProblem
	for _, c := range s.Clusters {
		if what, missing := s.describeMemberListProblem(c), c.MemberList == memberListMissing; what != "" && (out == nil || missing &&
			!out.Missing) {
			out = &condition.MemberListProblem{Summary: what, Missing: missing}
		}
	}
	return out
}

// findReplacements skips replicas with a membership change in progress.
func (s membersSection) findReplacements() []ReplicaReplacement {
	if !regions.DatabaseHasData(s.topology, s.states) {
		return nil
	}
	var out []ReplicaReplacement
	interrupted := replicas.InterruptedRemovals(s.topology, s.states, s.Time)
	for _, r := range s.topology.Replicas() {
		at := slices.IndexFunc(s.states, func(state regions.ClusterState) bool { return state.Cluster == r.ID.Cluster })
		evacuated := slices.ContainsFunc(s.Clusters, func(c ClusterStatus) bool { return c.Name == r.ID.Cluster && c.Evacuation != nil })
		if at < 0 || evacuated || s.states[at].Stored.MembershipChangeOf(r.ID) != nil {
			continue
		}
		reason, why := s.replacementReason(s.states[at], r.ID)
		if interrupted[r.ID.Cluster].HasRemoved(s.states[at], r.ID) {
			reason, why = reasonMemberRemoved, replicas.ReasonMemberRemoved
		}
		if reason == "" {
			continue
		}
		replacement := ReplicaReplacement{ID: r.ID, Reason: reason, Why: why, Command: "quorate replace " + r.ID.String()}
		if s.topology.HasStaticMembership() {
			replacement.Needs = "membership: " + regions.MembershipDynamic
		}
		out = append(out, replacement)
	}
	return out
}

// replacementReason returns empty strings if there is no known reason to replace the replica.
func (s membersSection) replacementReason(state regions.ClusterState, id regions.ReplicaID) (reason, why string) {
	pod, sts := planner.FindPod(state, id), planner.FindStatefulSet(state, id.Pool)
	if pod != nil && pod.IsUp() {
		return "", ""
	}
	if why := regions.LostVolumeReason(state, id); why != "" {
		return reasonDiskLost, why
	}
	if regions.FindLostNode(state, id) != nil {
		return "", "" // the pod's status is outdated
	}
	if state.IsReadReplica(id) || sts == nil {
		return "", ""
	}
	reason, why = joinFailureReason(state, id, s.Time)
	if s.topology.HasDynamicMembership() && !state.MemberList.IsMissing() ||
		s.topology.HasStaticMembership() && reason == reasonCrashLooping {
		return reason, why
	}
	return "", "" // `quorate apply` must run first
}

// joinFailureReason explains why a replica cannot join a database that has a member list, if that is known.
func joinFailureReason(state regions.ClusterState, id regions.ReplicaID, now time.Time) (reason, why string) {
	r, members := replicas.Of(state, id), state.Members.ForReplica(id)
	counted := len(members) > 0 || state.Members == nil && id.Ordinal < state.Stored.Returning[id.Pool]
	switch {
	case len(members.UnstartedVoters()) > 0:
		return reasonNeverStarted, "it has not started since the installation"
	case counted && r.Pod == nil && id.Ordinal >= r.Set.Replicas && len(regions.VolumesToRetain(state, id, time.Time{})) == 0:
		return reasonNoDisk, "it is still a database member, but its PVC no longer exists"
	case r.IsExiting(now) && r.Pod.Revision == r.Set.CurrentRevision: // the template is known to work
		return reasonCrashLooping, "its pod is crash-looping, possibly because its volume is empty or corrupt"
	}
	return "", ""
}

// isVolumeAtRisk reports whether a replica's volume is about to be lost, but is not lost yet.
func (s membersSection) isVolumeAtRisk(m ReplicaStatus) bool {
	return m.VolumeAtRisk != "" && !slices.ContainsFunc(s.Replacements, func(r ReplicaReplacement) bool {
		return r.ID == m.ID &&
			r.Reason == reasonDiskLost
	})
}

// replacementHint suggests the next step. A crash loop alone does not prove that the volume is the cause.
func (s membersSection) replacementHint(r ReplicaReplacement) string {
	replace := "run `" + r.Command + "`"
	if r.Needs != "" {
		replace = "set `" + r.Needs + "` in the topology, then " + replace
	}
	switch {
	case r.Reason == reasonCrashLooping:
		return "check `" + s.kubectlDebugCommand(r.ID, true) + "`. If the volume is the cause, " + replace
	case r.Needs != "":
		return replace
	}
	return replace + " to replace it with a new member"
}

func (s membersSection) replacementFacts() []condition.ReplacementCandidate {
	var out []condition.ReplacementCandidate
	for _, r := range s.Replacements {
		out = append(out, condition.ReplacementCandidate{Replica: r.ID.String(), Reason: r.Why, Next: s.replacementHint(r)})
	}
	return out
}

// describeSurplusReplicas describes replicas beyond the topology's count that are not being removed yet, or returns "".
func (s membersSection) describeSurplusReplicas(c ClusterStatus, p PoolStatus) string {
	awaitsScaleDown := func(m ReplicaStatus) bool { return m.Surplus && m.MembershipChange == "" }
	if c.Evacuation != nil || c.PendingRemoval || !slices.ContainsFunc(p.Members, awaitsScaleDown) {
		return ""
	}
	text := fmt.Sprintf("StatefulSet %s/%s has %d replicas while the topology specifies %d", c.Name, p.Name, p.Replicas, p.Desired)
	switch {
	case s.topology.HasStaticMembership():
		return text + ". To scale down, first set `membership: " + regions.MembershipDynamic + "` in the topology"
	case !s.CanRemoveMembers || p.scaledManually:
		return text + "; run `quorate plan` for details"
	}
	return text + "; run `quorate apply` to scale down"
}

func describeClusterRemoval(c ClusterStatus) string {
	text := fmt.Sprintf("cluster %s (context %s) is no longer in the topology; run `quorate apply` to remove it from the deployment",
		c.Name, texts.SafeValue(c.Context))
	if !c.Reachable {
		text += ". If the cluster is permanently lost, run `quorate apply --exclude-region " + c.Region + "`"
	}
	return text
}

// unrenamedPVCWarning warns about a retained PVC that still has its original name.
func unrenamedPVCWarning(cluster string, k RetainedPVCStatus) string {
	return fmt.Sprintf("PVC %s in %s holds the data of a removed member. Scaling up the StatefulSet manually would start that member "+
		"again. Delete the PVC with `quorate volumes delete %[2]s/%[1]s`", texts.SafeValue(k.PVC), cluster)
}

func (s membersSection) firstUnrenamedPVCWarning() string {
	for _, c := range s.Clusters {
		if at := slices.IndexFunc(c.RetainedPVCs, func(k RetainedPVCStatus) bool { return k.HasOriginalName }); at >= 0 {
			return unrenamedPVCWarning(c.Name, c.RetainedPVCs[at])
		}
	}
	return ""
}

// memberListDetail returns the member list's problem with a hint, unless the summary has it.
func (s membersSection) memberListDetail(c ClusterStatus) string {
	what := s.describeMemberListProblem(c)
	switch {
	case s.activity == condition.Installing, strings.Contains(s.Sentence, what):
		return ""
	case c.MemberList == memberListBootstrapping && slices.ContainsFunc(s.Replacements,
		func(r ReplicaReplacement) bool { return r.Reason == reasonNeverStarted }):
		return what + ". quorate can disable bootstrapping only after every member has started or been replaced"
	}
	return what + "; run `quorate apply` to fix it"
}

func (s membersSection) memberDetails(style Style, c ClusterStatus) []string {
	var out []string
	add := func(colour, line string) {
		if !strings.Contains(s.Sentence, line) {
			out = append(out, style.colourise(colour, line))
		}
	}
	add(ansiYellow, s.memberListDetail(c))
	for _, m := range s.MembershipChanges {
		if m.ID.Cluster == c.Name {
			add(ansiYellow, texts.SafeValue(m.ID.String())+" "+m.describeProgress())
		}
	}
	for _, r := range s.Replacements {
		inSummary := strings.Contains(s.Sentence, r.Why) && strings.Contains(s.Sentence, s.replacementHint(r))
		if r.ID.Cluster == c.Name && !inSummary && s.WrongClusterError == "" && s.activity != condition.Installing {
			add(ansiRed, r.ID.String()+" is down: "+r.Why+"; "+s.replacementHint(r))
		}
	}
	for _, p := range c.Pools {
		if s.activity != condition.ScalingDown {
			add(ansiYellow, s.describeSurplusReplicas(c, p))
		}
	}
	for _, k := range c.RetainedPVCs {
		if k.HasOriginalName {
			add(ansiYellow, unrenamedPVCWarning(c.Name, k))
		}
	}
	return out
}

func (s membersSection) describeRetainedPVCCount() string {
	byStaging := map[bool]int{}
	for _, c := range s.Clusters {
		for _, k := range c.RetainedPVCs {
			byStaging[k.Staging]++
		}
	}
	text := ""
	if n := byStaging[false]; n > 0 {
		text = texts.CountAs(n, "PVC of a removed member is retained", "PVCs of removed members are retained") + "; "
	}
	if n := byStaging[true]; n > 0 {
		text += texts.CountAs(n, "staging PVC of a restore exists", "staging PVCs of a restore exist") + "; "
	}
	if text == "" {
		return ""
	}
	return text + "see `quorate volumes`"
}
