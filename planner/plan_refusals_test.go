package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func refusalCodes(p *planner.Plan) []string {
	var out []string
	for _, r := range p.Refusals {
		out = append(out, r.Code)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

type refusalTestCase struct {
	name, code, cluster string
	edit                func(w *fakeDeployment)
}

func TestTopologyContradictingRecordedStateIsRefused(t *testing.T) {
	assertRefusals(t, "refusals-topology.golden", []refusalTestCase{
		{
			"cluster dropped, and no topology on record", "dropped-cluster", "euw1",
			func(w *fakeDeployment) { w.topology = mustParseTopology(w, "cockroachdb", "us: use1*3; west: usw1*3") },
		},
		{
			"cluster renamed", "dropped-cluster", "euw1",
			func(w *fakeDeployment) {
				w.topology = mustParseTopology(w, "cockroachdb", "us: use1*3; west: usw1*3; eu: par1*3")
				w.addMissingClusters()
				w.clusters["par1"].state.UID = "uid-euw1"
			},
		},
		{
			"set dropped", "dropped-statefulset", "use1",
			addToInventory("use1", regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: "bank", Name: "log"}),
		},
		{
			"volume dropped", "dropped-persistentvolumeclaim", "use1",
			addToInventory("use1", regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: "bank", Name: "data"}),
		},
		{
			"namespace changed", "dropped-namespace", "use1",
			func(w *fakeDeployment) {
				w.clusters["use1"].state.Stored = regions.StateConfigMap{}
				w.clusters["use1"].state.ElsewhereNamespaces = []string{"money"}
			},
		},
		{
			"context of another cluster", "wrong-cluster", "use1",
			func(w *fakeDeployment) {
				w.clusters["use1"].state.UID = "stranger"
				w.clusters["use1"].state.Stored = regions.StateConfigMap{}
				w.clusters["usw1"].state.Stored = regions.StateConfigMap{}
			},
		},
		{
			"two contexts of one cluster", "wrong-cluster", "usw1",
			func(w *fakeDeployment) {
				for _, k := range w.clusters {
					k.state.Stored = regions.StateConfigMap{}
				}
				w.clusters["usw1"].state.UID = "uid-use1"
			},
		},
		{
			"zone changed", "zone-changed", "use1",
			func(w *fakeDeployment) {
				for _, c := range w.clusters {
					c.state.Stored.Database.Zone = "" // otherwise the majority would override it
				}
				w.clusters["use1"].state.Stored.Database.Zone = "old.example.com"
			},
		},
		{
			"another deployment in the namespace", "other-deployment", "use1",
			func(w *fakeDeployment) {
				w.clusters["use1"].state.Stored = regions.StateConfigMap{}
				w.clusters["use1"].state.Neighbours = []regions.ColocatedDeployment{
					{Deployment: "money", Namespace: "bank"}, {Deployment: "shop", Namespace: "shop", Zone: "shop.example.com"},
				}
			},
		},
		{
			"another deployment with the zone", "other-deployment", "use1",
			func(w *fakeDeployment) {
				w.clusters["use1"].state.Stored = regions.StateConfigMap{}
				w.clusters["use1"].state.Neighbours = []regions.ColocatedDeployment{{
					Deployment: "money", Namespace: "money", Zone: w.topology.Spec.DNS.Zone,
				}}
			},
		},
		{
			"no authority", "no-authority", "usw1",
			func(w *fakeDeployment) { w.clusters["usw1"].state.Sandbox = false },
		},
	})
}

func TestUnsupportedClusterStateIsRefused(t *testing.T) {
	assertRefusals(t, "refusals-state.golden", []refusalTestCase{
		{
			"another manager's value", "conflict", "use1",
			editObservedObjects("use1", func(o *regions.ObjectState) {
				if o.Ref.Kind == "StatefulSet" {
					o.Conflicts = []regions.FieldConflict{
						{Manager: "kubectl-edit", Field: ".spec.template"}, {Manager: "kubectl-edit", Field: ".spec.replicas"},
					}
				}
			}),
		},
		{
			"immutable field", "rejected", "use1",
			editObservedObjects("use1", func(o *regions.ObjectState) {
				if o.Ref.Kind == "StatefulSet" {
					o.Rejected = "spec: Forbidden: updates to statefulset spec for fields other than …"
				}
			}),
		},
		{
			"invalid object", "rejected", "use1",
			editObservedObjects("use1", func(o *regions.ObjectState) {
				if o.Ref.Kind == "Service" {
					o.Rejected = "spec.ports: Required value"
				}
			}),
		},
		{
			"old server", "server-too-old", "euw1",
			func(w *fakeDeployment) { w.clusters["euw1"].state.ServerVersion = "v1.34.9" },
		},
		{
			"nodes without a zone", "zone-label-missing", "use1",
			func(w *fakeDeployment) {
				w.clusters["use1"].state.Nodes[1].Zone, w.clusters["use1"].state.Nodes[2].Zone = "", ""
			},
		},
		{
			"set is OnDelete", "update-strategy", "use1",
			func(w *fakeDeployment) { w.clusters["use1"].onDelete = true },
		},
		{
			"while updating a region", "breaks-promise", "use1",
			func(w *fakeDeployment) {
				w.image = "B"
				w.topology.Spec.Survive.WhileUpdating = regions.FailureRegion // validation refuses it as well
			},
		},
	})
}

// assertRefusals expects exactly one refusal code from each case, and compares the messages with a golden file.
func assertRefusals(t *testing.T, file string, tests []refusalTestCase) {
	t.Helper()
	var out strings.Builder
	for _, test := range tests {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		test.edit(w)
		p := w.buildPlan()
		if got := refusalCodes(p); !slices.Equal(got, []string{test.code}) {
			t.Fatalf("%s: refused with %v, want only %s\n%s", test.name, got, test.code, formatPlan(p))
		}
		if p.Empty() {
			t.Errorf("%s: a refused plan counts as empty", test.name)
		}
		if r := p.Refusals[0]; r.Cluster != test.cluster || r.Hint == "" {
			t.Errorf("%s: refusal of cluster %q with hint %q", test.name, r.Cluster, r.Hint)
		}
		assertEncodingRoundTrips(t, p)
		fmt.Fprintf(&out, "%s:\n%s", test.name, formatNotesAndRefusals(p))
	}
	golden.Assert(t, out.String(), file)
}

func addToInventory(cluster string, ref regions.ObjectRef) func(*fakeDeployment) {
	return func(w *fakeDeployment) {
		record := &w.clusters[cluster].state.Stored
		record.Inventory = append(record.Inventory, ref)
	}
}

func editObservedObjects(cluster string, edit func(*regions.ObjectState)) func(*fakeDeployment) {
	return func(w *fakeDeployment) { w.clusters[cluster].edit = edit }
}

func TestHarmlessAnomaliesAreNotRefused(t *testing.T) {
	tests := map[string]func(w *fakeDeployment){
		"provider's version": func(w *fakeDeployment) { w.clusters["use1"].state.ServerVersion = "v1.35.0-gke.100" },
		"one state ConfigMap lists another cluster": func(w *fakeDeployment) {
			w.clusters["use1"].state.Stored.Clusters["gone"] = "uid"
		},
		"one state ConfigMap has another DNS zone": func(w *fakeDeployment) {
			w.clusters["use1"].state.Stored.Database.Zone = "evil.example.com"
		},
		"unknown version":                  func(w *fakeDeployment) { w.clusters["use1"].state.ServerVersion = "" },
		"nodes cannot be listed":           func(w *fakeDeployment) { w.clusters["use1"].state.Nodes = nil },
		"served under another API version": recordOldAPIVersion,
		"a neighbour's namespace": func(w *fakeDeployment) {
			w.clusters["use1"].state.ElsewhereNamespaces = []string{"bank"}
		},
	}
	for name, edit := range tests {
		t.Run(name, func(t *testing.T) {
			w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
			edit(w)
			if p := w.buildPlan(); len(p.Refusals) > 0 {
				t.Errorf("refused:\n%s", formatPlan(p))
			}
		})
	}
}

func recordOldAPIVersion(w *fakeDeployment) {
	for i, ref := range w.clusters["use1"].state.Stored.Inventory {
		if ref.Kind == "PodDisruptionBudget" {
			w.clusters["use1"].state.Stored.Inventory[i].APIVersion = "policy/v1beta1"
		}
	}
}

// Each of them then sees the other's state ConfigMap in another namespace.
func TestClustersMayShareOneKubernetesCluster(t *testing.T) {
	topology := mustParseTopology(t, "generic", "us: use1*1; eu: euw1*1")
	for i := range topology.Spec.Regions {
		topology.Spec.Regions[i].Clusters[0].Namespace = "bank-" + topology.Spec.Regions[i].Name
	}
	w := newFakeDeployment(t, topology, "A")
	w.clusters["euw1"].state.UID = w.clusters["use1"].state.UID
	w.clusters["euw1"].state.ElsewhereNamespaces = []string{"bank-us"}
	p := w.buildPlan()
	if len(p.Refusals) > 0 {
		t.Fatalf("refused:\n%s", formatPlan(p))
	}
	w.runPlan(p)
}

// These refusals need no cluster access.
func TestUnsupportedStatefulSetsAreRefused(t *testing.T) {
	for _, offline := range []bool{true, false} {
		w := newFakeDeployment(t, mustParseTopology(t, "generic", "us: use1*1"), "A")
		in := w.buildInput()
		in.Offline = offline
		extra := newObject("apps/v1", "StatefulSet", "bank", "log", map[string]any{"updateStrategy": map[string]any{"type": "OnDelete"}})
		in.Desired["use1"] = append(in.Desired["use1"], extra)
		if got := refusalCodes(planner.Build(in)); !slices.Equal(got, []string{"unlisted-statefulset", "update-strategy"}) {
			t.Errorf("offline %v: refused with %v", offline, got)
		}
	}
}
