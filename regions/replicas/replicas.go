// Package replicas derives what a replica is from an observation: its role, the state of its process and its pending update. The planner
// and the engine read a pod's status only through it. Start with [Of].
package replicas

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// StartupGrace is how long a running pod that is not ready counts as starting.
const StartupGrace = time.Minute

// Role is whether the database depends on a replica.
type Role uint8

// The values of Role.
const (
	Member Role = iota
	ReadReplica
)

// Process is the state of a replica's pod and its database container.
type Process uint8

// The values of Process.
const (
	Absent         Process = iota // there is no pod
	Terminating                   // the pod is being deleted
	Pending                       // the pod is not running, and the kubelet reports no failure
	Blocked                       // the database container is not running, because of scheduling, its image, its configuration or a crash
	SidecarFailing                // the database container is running, but another one cannot
	Unready                       // all containers are running
	Unreachable                   // the pod is ready, but orphaned and without its DNS name
	Up
)

// Update is whether a replica runs its StatefulSet's latest pod template.
type Update uint8

// The values of Update.
const (
	Current  Update = iota // also without a pod or a StatefulSet
	Outdated               // the partition, or the strategy OnDelete, keeps the pod
	Imminent               // the controller replaces the pod by itself
)

// Replica is one replica in one observation.
type Replica struct {
	ID      regions.ReplicaID
	Role    Role
	Process Process
	Update  Update
	// Pod is for the pod's identity, revision and node. It is nil if Process is Absent.
	Pod *regions.PodState
	// Set is nil if the StatefulSet does not exist.
	Set *regions.StatefulSetState
}

// Of returns a replica of the cluster, which need not have a pod.
func Of(state regions.ClusterState, id regions.ReplicaID) Replica {
	return newReplica(state, id, regions.FindPod(state, id))
}

// Members returns the members that have a pod, in the order in which the pods are listed.
func Members(states ...regions.ClusterState) []Replica {
	return slices.DeleteFunc(WithReadReplicas(states...), func(r Replica) bool { return r.Role != Member })
}

// WithReadReplicas is like Members, but includes the read replicas.
func WithReadReplicas(states ...regions.ClusterState) (out []Replica) {
	for _, state := range states {
		for i := range state.Pods {
			out = append(out, newReplica(state, state.Pods[i].ID, &state.Pods[i]))
		}
	}
	return out
}

// IDs returns the IDs of the replicas that match.
func IDs(list []Replica, matches func(Replica) bool) (out []regions.ReplicaID) {
	for _, r := range list {
		if matches(r) {
			out = append(out, r.ID)
		}
	}
	return out
}

func newReplica(state regions.ClusterState, id regions.ReplicaID, pod *regions.PodState) Replica {
	r := Replica{ID: id, Process: processOf(pod), Pod: pod}
	if state.IsReadReplica(id) {
		r.Role = ReadReplica
	}
	if at := slices.IndexFunc(state.StatefulSets, func(s regions.StatefulSetState) bool { return s.Name == id.Pool }); at >= 0 {
		r.Set = &state.StatefulSets[at]
		r.Update = r.UpdateAt(r.Set.Partition)
	}
	return r
}

func processOf(pod *regions.PodState) Process {
	switch {
	case pod == nil:
		return Absent
	case pod.Terminating:
		return Terminating
	case pod.Waiting != "" && pod.Container == regions.ContainerRunning:
		return SidecarFailing
	case pod.Waiting != "":
		return Blocked
	case !pod.Running():
		return Pending
	case !pod.Ready:
		return Unready
	case !pod.IsUp():
		return Unreachable
	}
	return Up
}

// UpdateAt returns the replica's Update if its StatefulSet had another partition.
func (r Replica) UpdateAt(partition int) Update {
	switch {
	case r.Pod == nil || r.Set == nil || r.Pod.Revision == r.Set.UpdateRevision:
		return Current
	case r.Set.OnDelete || r.ID.Ordinal < partition || r.ID.Ordinal >= r.Set.Replicas:
		return Outdated
	}
	return Imminent
}

// IsLive reports whether the replica has a pod that is not terminating.
func (r Replica) IsLive() bool { return r.Process != Absent && r.Process != Terminating }

// IsRunning reports whether all containers of a live pod are running.
func (r Replica) IsRunning() bool { return r.Process == Unready || r.IsReady() }

// IsReady reports whether a running pod passes its readiness probes.
func (r Replica) IsReady() bool { return r.Process == Unreachable || r.Process == Up }

// IsUp reports whether the replica is ready, and reachable by its DNS name.
func (r Replica) IsUp() bool { return r.Process == Up }

// HasBeenUpSince is false if the pod does not show when it became ready.
func (r Replica) HasBeenUpSince(at time.Time) bool {
	return r.IsUp() && !r.Pod.ReadySince.IsZero() && !r.Pod.ReadySince.After(at)
}

// RunsDatabase reports whether the database container of a live pod is running, whatever the other containers do.
func (r Replica) RunsDatabase() bool {
	return r.IsRunning() || r.IsLive() && r.Pod.Container == regions.ContainerRunning
}

// MayRunDatabase reports whether a process of the database may exist, even in a terminating pod or between two crashes. A pod is Pending
// even if only another container fails to start.
func (r Replica) MayRunDatabase() bool {
	return r.Pod != nil && (r.Pod.Phase == "Running" || r.Pod.Phase == "Pending" && len(r.Pod.IPs) > 0)
}

// IsStuck reports whether the replica is down and recreating its pod may fix that: it is failing, or it is not on its StatefulSet's current
// revision. A pod that is only starting is not stuck, because it may be serving by the time it is deleted.
func (r Replica) IsStuck() bool {
	return r.Set != nil && r.IsLive() && !r.IsUp() && (r.IsFailing() || r.Pod.Revision != r.Set.CurrentRevision)
}

// HasOutlastedStartup reports whether a running pod has been unready for too long to count as starting.
func (r Replica) HasOutlastedStartup(now time.Time) bool {
	return r.IsRunning() && now.Sub(r.Pod.DownSince) >= StartupGrace
}

// ReadySince is zero unless the pod is ready.
func (r Replica) ReadySince() time.Time {
	if r.Pod == nil {
		return time.Time{}
	}
	return r.Pod.ReadySince
}

// ReadinessChanged returns when the pod became ready or unready. It is zero if that is unknown.
func (r Replica) ReadinessChanged() time.Time {
	switch {
	case r.Pod == nil:
		return time.Time{}
	case r.Pod.Ready:
		return r.Pod.ReadySince
	}
	return r.Pod.DownSince
}

// Instance identifies one run of a replica's database container.
type Instance struct {
	UID      string
	Restarts int
}

// Instance is zero without a pod.
func (r Replica) Instance() Instance {
	if r.Pod == nil {
		return Instance{}
	}
	return Instance{r.Pod.UID, r.Pod.Restarts}
}

// FirstUp returns the first of the candidates whose pod is up.
func FirstUp(state regions.ClusterState, candidates []regions.ReplicaID) (regions.ReplicaID, bool) {
	for _, id := range candidates {
		if Of(state, id).IsUp() {
			return id, true
		}
	}
	return regions.ReplicaID{}, false
}

// WithPods returns the members that have a pod, in the order in which the pods are listed, without the excluded ones.
func WithPods(state regions.ClusterState, excluded ...regions.ReplicaID) []regions.ReplicaID {
	return IDs(Members(state), func(r Replica) bool { return !slices.Contains(excluded, r.ID) })
}
