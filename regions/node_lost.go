package regions

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/texts"
)

// LostNode is a node that is not ready or out of service, and that has a replica's pod or the only access to its volume.
type LostNode struct {
	Name  string        `json:"name"`
	State LostNodeState `json:"state"`
	// Since is when the node stopped being ready. It is omitted if that is unknown.
	Since  time.Time      `json:"since,omitzero"`
	Volume VolumeMobility `json:"volume"`
}

// LostNodeState says whether a lost node may still be running its pods.
type LostNodeState string

// The values of LostNodeState. Only with NodeOutOfService has a user confirmed that the node runs nothing.
const (
	NodeUnreachable  LostNodeState = "unreachable"
	NodeNotReady     LostNodeState = "not-ready"
	NodeOutOfService LostNodeState = "out-of-service"
)

// VolumeMobility says whether another node can attach a volume.
type VolumeMobility string

// The values of VolumeMobility.
const (
	VolumeMovable VolumeMobility = "movable"
	VolumeLocal   VolumeMobility = "local"
	VolumeUnknown VolumeMobility = "unknown"
)

// FindLostNode returns nil if the replica is up, or depends on no node that is known to be down. Kubernetes itself deletes the pods of a
// node that no longer exists; see LostVolumeReason for its volumes.
func FindLostNode(state ClusterState, id ReplicaID) *LostNode {
	pod := FindPod(state, id)
	if pod != nil && pod.IsUp() {
		return nil
	}
	name, volume := "", VolumeMovable
	for _, c := range state.PVCs {
		switch {
		case !IsPVCOfReplica(state, c, id), c.Volume == "", c.IsLost():
		case c.OnlyNode != "":
			name, volume = c.OnlyNode, VolumeLocal
		case !c.Movable && volume == VolumeMovable:
			volume = VolumeUnknown
		}
	}
	if pod != nil && pod.Node != "" {
		name = pod.Node
	}
	at := slices.IndexFunc(state.Nodes, func(n NodeState) bool { return n.Name == name && (!n.Ready || n.OutOfService) })
	if at < 0 {
		return nil
	}
	node := state.Nodes[at]
	lost := &LostNode{Name: name, State: NodeNotReady, Since: node.NotReadySince.UTC(), Volume: volume}
	switch {
	case node.OutOfService:
		lost.State = NodeOutOfService
	case node.Unreachable:
		lost.State = NodeUnreachable
	}
	return lost
}

// MarkPodsOnUnreachableNodes marks them not ready. Kubernetes does that only when a node stops being ready, and so misses a node that
// reports a ready pod and fails again before it reports itself.
func (s *ClusterState) MarkPodsOnUnreachableNodes() {
	for _, node := range s.Nodes {
		for i, pod := range s.Pods {
			if node.Unreachable && pod.Node == node.Name && pod.Ready {
				s.Pods[i].Ready, s.Pods[i].DownSince = false, node.NotReadySince
			}
		}
	}
}

// MayRunPods reports whether the replica may still be running. Its pod then cannot terminate. n may be nil.
func (n *LostNode) MayRunPods() bool { return n != nil && n.State != NodeOutOfService }

// NeedsUser reports whether the replica stays down until the node returns or a user acts. n may be nil.
func (n *LostNode) NeedsUser() bool { return n.MayRunPods() || n != nil && n.Volume == VolumeLocal }

// String names the node, and since when it is down.
func (n *LostNode) String() string {
	node, state := "node "+texts.SafeValue(n.Name), "unreachable"
	switch n.State {
	case NodeOutOfService:
		return node + " is out of service"
	case NodeNotReady:
		state = "not ready"
	case NodeUnreachable:
	}
	if n.Since.IsZero() {
		return node + " is " + state
	}
	return node + " has been " + state + " since " + n.Since.Format("2006-01-02 15:04") + " UTC"
}
