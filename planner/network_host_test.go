package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func enableHostNetwork(template any) {
	spec := template.(map[string]any)["spec"].(map[string]any)
	spec["hostNetwork"], spec["dnsPolicy"] = true, "ClusterFirstWithHostNet"
	spec["containers"].([]any)[0].(map[string]any)["ports"] = []any{map[string]any{"containerPort": int64(26257)}}
}

// hostNetworkInput returns the input for an installed deployment. running and desired are whether its pods use the host network.
func hostNetworkInput(t *testing.T, image string, running, desired bool) planner.Input {
	t.Helper()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	in := w.withEdit(setImage(image)).buildInput()
	edit := func(object map[string]any, enable bool) {
		if enable && object["kind"] == "StatefulSet" {
			enableHostNetwork(object["spec"].(map[string]any)["template"])
		}
	}
	for i := range in.Observed {
		o := &in.Observed[i]
		for _, object := range in.Desired[o.Cluster] {
			edit(object, desired)
		}
		for _, object := range o.Objects {
			edit(object.Live, running)
			edit(object.After, desired)
		}
		for _, revision := range o.State.StatefulSets[0].Revisions {
			if running {
				enableHostNetwork(revision.Template)
			}
		}
		o.State.HostNetwork = &regions.HostNetworkState{}
		for n := range 3 {
			o.State.HostNetwork.Nodes = append(o.State.HostNetwork.Nodes, regions.HostNode{
				Pools: []string{"bank"}, Addresses: regions.NodeAddresses{InternalIPs: []string{fmt.Sprintf("10.0.%d.%d", i, n)}},
			})
		}
	}
	if desired {
		in.Topology.Spec.Network.Mode = regions.NetworkHost
	}
	return in
}

func TestHostNetworkRefusals(t *testing.T) {
	const switchNote = "host network one at a time"
	public := func(in *planner.Input) {
		in.Observed[0].State.HostNetwork.Nodes[0].Addresses.ExternalIPs = []string{"203.0.113.7"}
	}
	loseNode := func(in *planner.Input) { in.Observed[0].State.HostNetwork.Nodes[0].Pools = nil }
	for name, test := range map[string]struct {
		image            string
		running, desired bool
		edit             func(*planner.Input)
		refusal, note    string
	}{
		"flat update":                {image: "B", edit: public},
		"update":                     {image: "B", running: true, desired: true},
		"switch":                     {image: "A", desired: true, note: switchNote},
		"switch back":                {image: "A", running: true, note: switchNote},
		"switch onto a public node":  {image: "A", desired: true, edit: public, refusal: "public-node-address", note: switchNote},
		"update onto a public node":  {image: "B", running: true, desired: true, edit: public, refusal: "public-node-address"},
		"public node, no pod starts": {image: "A", running: true, desired: true, edit: public, note: "[public-node-address]"},
		"rollback with a public node": {
			image: "B", running: true, desired: true, edit: func(in *planner.Input) { public(in); in.IsRollback = true },
			note: "[public-node-address]",
		},
		"too few nodes": {image: "B", running: true, desired: true, edit: loseNode, refusal: "host-network-too-few-nodes"},
		"autoscaled nodes": {
			image: "B", running: true, desired: true, edit: func(in *planner.Input) { loseNode(in); in.ExpectNodes = true },
			note: "[host-network-too-few-nodes]",
		},
		"switch while the policy exists": {image: "A", desired: true, edit: func(in *planner.Input) {
			record := &in.Observed[0].State.Stored
			record.Inventory = append(slices.Clone(record.Inventory), regions.ObjectRef{
				APIVersion: "networking.k8s.io/v1", Kind: "NetworkPolicy", Namespace: "bank", Name: "bank",
			})
		}, refusal: "policy-blocks-switch", note: switchNote},
		"switch back with a new policy": {
			image: "A", running: true, edit: func(in *planner.Input) { in.Topology.Spec.NetworkPolicy = &regions.NetworkPolicy{} },
			refusal: "policy-blocks-switch", note: switchNote,
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := hostNetworkInput(t, test.image, test.running, test.desired)
			if test.edit != nil {
				test.edit(&in)
			}
			p := planner.Build(in)
			assert.Equal(t, strings.Join(lists.Map(p.Refusals, func(r planner.Refusal) string { return r.Code }), " "), test.refusal)
			notes := strings.Join(p.Notes, "\n")
			assert.Assert(t, strings.Contains(notes, test.note) && strings.Contains(notes, switchNote) == (test.note == switchNote), notes)
		})
	}
}

func TestSwitchFromHostNetworkKeepsNodeCIDRs(t *testing.T) {
	in := hostNetworkInput(t, "A", true, false)
	in.Topology.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{InCluster: &regions.InClusterServe{}}}}
	isRefused := func() bool {
		return slices.ContainsFunc(planner.Build(in).Refusals, func(r planner.Refusal) bool { return r.Code == "missing-node-cidrs" })
	}
	assert.Assert(t, isRefused())
	for _, region := range in.Topology.Spec.Regions {
		region.Clusters[0].NodeCIDRs = []string{"10.0.0.0/16"}
	}
	assert.Assert(t, !isRefused())
}

// The topology that a rollback returns to has no nodeCIDRs.
func TestFailedSwitchToHostNetworkCanBeRolledBack(t *testing.T) {
	in := hostNetworkInput(t, "A", true, false)
	in.Topology.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{InCluster: &regions.InClusterServe{}}}}
	in.IsRollback = true
	for _, o := range in.Observed {
		for i := range o.State.Pods {
			o.State.Pods[i].Ready = false
		}
	}
	for _, r := range planner.Build(in).Refusals {
		assert.Check(t, r.Code != "missing-node-cidrs", r.Message)
	}
}
