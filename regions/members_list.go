package regions

import (
	"fmt"
	"slices"
	"strings"
)

// The values of spec.membership.
const (
	MembershipStatic  = "static"
	MembershipDynamic = "dynamic"
)

// UsesMemberList reports whether a replica with an empty volume needs a member list to start.
func (t *Topology) UsesMemberList() bool {
	facts := t.ProfileFacts()
	return facts.Members.InitialListFlag != "" || facts.Members.StartupState
}

// HasDynamicMembership reports whether the member list comes from a ConfigMap that runs write, so that members can be added and removed.
func (t *Topology) HasDynamicMembership() bool {
	facts := t.ProfileFacts()
	return facts.Members.InitialListFlag != "" && (t.Spec.Membership == MembershipDynamic || t.UsesPodDefault(SettingMembership)) ||
		facts.Members.StartupState
}

// MemberListName returns the name of the member list's ConfigMap.
func MemberListName(deployment string) string { return StateConfigMapName(deployment) + "-members" }

// The keys of the member list's ConfigMap.
const (
	MemberListKey  = "list"
	MemberStateKey = "state"
)

// The initial cluster states of a replica with an empty volume.
const (
	clusterStateNew      = "new"
	clusterStateExisting = "existing"
)

// closedListEntry is the only entry of a closed list. It matches no member, because member names contain a dot, and its host cannot exist
// (RFC 6761, §6.4).
const closedListEntry = "closed=http://closed.invalid:1"

// MemberList is the startup configuration of a replica with an empty volume. A member with data ignores it.
type MemberList struct {
	State string // whether it bootstraps a database or joins one
	List  string // comma-separated entries: name=URL pairs, or the profile's listEntry in a startup state
	// Only a startup state has these: the host name of the joining replica, the generation of replicas with empty volumes, and the
	// comma-separated replicas that may start empty.
	Joiner, Generation, Replicas string
	// InitialState is new or existing in a startup state with members.initialStateVariable, and otherwise empty.
	InitialState string `json:",omitempty"`
	// ResourceVersion is that of the ConfigMap; empty if it does not exist.
	ResourceVersion string
}

// ClosedMemberList returns the list with which no replica can bootstrap or join a database. It is not empty, because an empty list would
// bootstrap one.
func ClosedMemberList() MemberList {
	return MemberList{State: clusterStateExisting, List: closedListEntry}
}

// BootstrapMemberList returns the list with which these members bootstrap a database.
func BootstrapMemberList(entries []string) MemberList {
	return MemberList{State: clusterStateNew, List: joinSorted(entries)}
}

// JoinMemberList returns the list with which exactly one replica can join. The other members get names that match no replica, so that none
// of them can return without its data.
func JoinMemberList(id ReplicaID, members DatabaseMembers) MemberList {
	var entries []string
	for _, m := range members {
		name := "member-" + m.ID
		if m.Replica == id {
			name = MemberName(id)
		}
		entries = append(entries, name+"="+m.Address)
	}
	return MemberList{State: clusterStateExisting, List: strings.Join(entries, ",")}
}

// MemberName returns a replica's name in a member list.
func MemberName(id ReplicaID) string { return id.Pod() + "." + id.Cluster }

// IsMissing reports whether the ConfigMap was read and does not exist. No pod can start without it.
func (l *MemberList) IsMissing() bool { return l != nil && l.ResourceVersion == "" }

// Matches reports whether the list exists and has the same content as other.
func (l *MemberList) Matches(other MemberList) bool {
	return l != nil && !l.IsMissing() && l.State == other.State && l.List == other.List && l.Joiner == other.Joiner &&
		l.Generation == other.Generation && l.Replicas == other.Replicas &&
		(other.InitialState == "" || l.InitialState == other.InitialState)
}

// IsOpen reports whether the list exists and is not closed.
func (l *MemberList) IsOpen() bool {
	return l != nil && !l.IsMissing() && !l.Matches(ClosedMemberList()) && !l.Matches(MemberList{State: startupClosed})
}

// Bootstraps reports whether a replica with an empty volume would bootstrap a database.
func (l *MemberList) Bootstraps() bool {
	return l.IsOpen() && (l.State == clusterStateNew || l.State == startupBootstrapping)
}

// BootstrapMembers returns the replicas that bootstrap the database with this list, if it is a bootstrap list.
func (l *MemberList) BootstrapMembers() []ReplicaID {
	if !l.Bootstraps() {
		return nil
	}
	if l.IsStartupState() {
		return l.AdmittedReplicas()
	}
	var out []ReplicaID
	for entry := range strings.SplitSeq(l.List, ",") {
		name, _, _ := strings.Cut(entry, "=")
		pod, cluster, _ := strings.Cut(name, ".")
		if id, err := ParseReplicaID(cluster + "/" + pod); err == nil && cluster != "" && id.HasPlausibleOrdinal() {
			out = append(out, id)
		}
	}
	slices.SortFunc(out, ReplicaID.Compare)
	return out
}

// RunsWithoutMemberList reports whether the cluster has a StatefulSet whose current revision does not read the member list's ConfigMap.
func (s ClusterState) RunsWithoutMemberList(deployment string) bool {
	return slices.ContainsFunc(s.StatefulSets, func(sts StatefulSetState) bool {
		return slices.ContainsFunc(sts.Revisions, func(r Revision) bool {
			return r.Name == sts.CurrentRevision && !strings.Contains(fmt.Sprint(r.Template), MemberListName(deployment))
		})
	})
}

// ListedVoters returns the cluster's voting replicas in a database with a member list, even if they have no pod or PVC. It uses the
// database's own list, or the bootstrap members if the database was not queried.
func (s ClusterState) ListedVoters() []ReplicaID {
	if s.MemberList == nil {
		return nil
	}
	if s.Members == nil {
		return slices.DeleteFunc(s.MemberList.BootstrapMembers(), func(id ReplicaID) bool { return id.Cluster != s.Cluster })
	}
	var out []ReplicaID
	for _, m := range s.Members {
		if m.Replica.Cluster == s.Cluster && !m.Removed && !m.Learner {
			out = append(out, m.Replica)
		}
	}
	return out
}
