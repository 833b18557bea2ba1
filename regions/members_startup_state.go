package regions

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// This file has the database-neutral format of the member list ConfigMap, for profiles with members.startupState.

// The states in that format.
const (
	startupBootstrapping = "bootstrapping"
	startupJoining       = "joining"
	startupClosed        = "closed"
)

// The keys that the format has in addition to MemberStateKey and MemberListKey.
const (
	MemberJoinerKey       = "joiner"
	memberGenerationKey   = "generation"
	memberReplicasKey     = "replicas"
	memberFormatKey       = "format_version"
	MemberInitialStateKey = "initial_state"
)

// The versions of the format. Minor versions only add keys.
const (
	startupFormatVersion             = "1.0"
	startupFormatVersionInitialState = "1.1"
)

// initialGeneration is the generation of the members that bootstrap the database.
const initialGeneration = "0"

// HasStartupState reports whether the profile's replicas read the startup state, which controls who may start with an empty volume.
func (t *Topology) HasStartupState() bool { return t.ProfileFacts().Members.StartupState }

// StartupVariables returns the environment variables that carry the startup state, each with its key in the member list ConfigMap.
func StartupVariables() [][2]string {
	return [][2]string{
		{"QUORATE_MEMBER_STATE", MemberStateKey},
		{"QUORATE_JOINER", MemberJoinerKey},
		{"QUORATE_MEMBERS", MemberListKey},
		{"QUORATE_GENERATION", memberGenerationKey},
	}
}

// ClosedMemberList returns the list, in the profile's format, with which no replica can start with an empty volume.
func (t *Topology) ClosedMemberList() MemberList {
	if t.HasStartupState() {
		return t.WithInitialState(MemberList{State: startupClosed})
	}
	return ClosedMemberList()
}

// WithInitialState completes a startup state, if the profile has members.initialStateVariable.
func (t *Topology) WithInitialState(l MemberList) MemberList {
	switch {
	case !t.ProfileFacts().Members.InitialStateVariable:
	case l.State == startupBootstrapping:
		l.InitialState = clusterStateNew
	default:
		l.InitialState = clusterStateExisting
	}
	return l
}

// BootstrappingState returns the startup state in which these replicas bootstrap a database. entries has a list entry for each.
func BootstrappingState(ids []ReplicaID, entries []string) MemberList {
	return MemberList{
		State: startupBootstrapping, List: joinSorted(entries), Generation: initialGeneration,
		Replicas: joinSorted(lists.Map(ids, ReplicaID.String)),
	}
}

// JoiningState returns the startup state in which only one replica may start with an empty volume. entries lists the current members.
func JoiningState(id ReplicaID, host, generation string, entries []string) MemberList {
	return MemberList{State: startupJoining, List: joinSorted(entries), Joiner: host, Generation: generation, Replicas: id.String()}
}

func joinSorted(items []string) string {
	return strings.Join(slices.Sorted(slices.Values(items)), ",")
}

// IsStartupState reports whether the list has the database-neutral format.
func (l *MemberList) IsStartupState() bool {
	return l != nil && slices.Contains([]string{startupBootstrapping, startupJoining, startupClosed}, l.State)
}

// AdmittedReplicas returns the replicas that a startup state allows to start with an empty volume.
func (l *MemberList) AdmittedReplicas() []ReplicaID {
	if !l.IsOpen() {
		return nil
	}
	var out []ReplicaID
	for name := range strings.SplitSeq(l.Replicas, ",") {
		if id, err := ParseReplicaID(name); err == nil && id.HasPlausibleOrdinal() {
			out = append(out, id)
		}
	}
	slices.SortFunc(out, ReplicaID.Compare)
	return out
}

// ConfigMapData returns the list as it is stored. A startup state has every key, because a container cannot start without one.
func (l *MemberList) ConfigMapData() map[string]string {
	data := map[string]string{MemberStateKey: l.State, MemberListKey: l.List}
	if l.IsStartupState() {
		data[MemberJoinerKey], data[memberGenerationKey], data[memberReplicasKey] = l.Joiner, l.Generation, l.Replicas
		data[memberFormatKey] = startupFormatVersion
	}
	if l.InitialState != "" {
		data[MemberInitialStateKey], data[memberFormatKey] = l.InitialState, startupFormatVersionInitialState
	}
	return data
}

// ParseMemberList returns the list that a ConfigMap stores, in either format.
func ParseMemberList(data map[string]string, resourceVersion string) *MemberList {
	list := &MemberList{State: data[MemberStateKey], List: data[MemberListKey], ResourceVersion: resourceVersion}
	if list.IsStartupState() {
		list.Joiner, list.Generation, list.Replicas = data[MemberJoinerKey], data[memberGenerationKey], data[memberReplicasKey]
		list.InitialState = data[MemberInitialStateKey]
	}
	return list
}
