package regions

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestReadyPodOnUnreachableNodeIsLost(t *testing.T) {
	t.Parallel()
	id, since := ReplicaID{Cluster: "a", Pool: "db"}, time.Unix(600, 0).UTC()
	state := ClusterState{
		Cluster: "a", Pods: []PodState{{ID: id, Phase: "Running", Ready: true, Node: "n1"}},
		Nodes: []NodeState{{Name: "n1", Ready: true}, {Name: "n2", Unreachable: true, NotReadySince: since}},
	}
	state.MarkPodsOnUnreachableNodes()
	assert.Assert(t, state.Pods[0].IsUp() && FindLostNode(state, id) == nil)
	state.Pods[0].Node = "n2"
	state.MarkPodsOnUnreachableNodes()
	assert.DeepEqual(t, FindLostNode(state, id), &LostNode{Name: "n2", State: NodeUnreachable, Since: since, Volume: VolumeMovable})
}
