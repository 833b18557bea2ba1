//go:build soak

package e2e

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/planner"
)

// upstreamExample is a StatefulSet and its related objects from the end-to-end tests of Kubernetes. These manifests were written for one
// cluster, without quorate in mind.
type upstreamExample struct {
	name, pool, model               string
	image                           string         // spec.image without the tag; empty: use the image in the manifests
	tag                             string         // the initial image tag
	initialReplicas, scaledReplicas map[string]int // by cluster
	// update is the kustomization change to roll out, and updatedTag is the image tag that runs afterwards.
	update, updatedTag string
	// extraKinds lists other kinds in the manifests, which must be created and then left unchanged.
	extraKinds []string
}

var upstreamExamples = []upstreamExample{
	{
		name: "cockroachdb", pool: "cockroachdb", model: "quorum-group", image: "cockroachdb/cockroach:", tag: "v24.1.0",
		updatedTag:      "v24.2.0",
		initialReplicas: map[string]int{"usw1": 1, "use1": 1, "euw1": 1}, scaledReplicas: map[string]int{"usw1": 2, "use1": 1, "euw1": 1},
	},
	{
		name: "etcd", pool: "etcd", model: "quorum-group", tag: "3.7.0-0", updatedTag: "3.9.9-0",
		extraKinds:      []string{"PodDisruptionBudget", "Deployment"},
		initialReplicas: map[string]int{"usw1": 2, "use1": 1, "euw1": 0}, scaledReplicas: map[string]int{"usw1": 2, "use1": 1, "euw1": 1},
		update: "images: [{name: registry.k8s.io/etcd, newTag: 3.9.9-0}]\n",
	},
	{
		name: "zookeeper", pool: "zoo", model: "quorum-group", tag: "8-jre", updatedTag: "8-jre",
		initialReplicas: map[string]int{"usw1": 1, "use1": 1, "euw1": 1}, scaledReplicas: map[string]int{"usw1": 1, "use1": 1, "euw1": 3},
		update: "patches:\n- target: {kind: StatefulSet}\n  patch: '[{\"op\": \"add\", \"path\": " +
			"\"/spec/template/spec/containers/0/env\", \"value\": [{\"name\": \"ZOO_TICK\", \"value\": \"2000\"}]}]'\n",
	},
	{
		name: "cassandra", pool: "cassandra", model: "none", tag: "v13", updatedTag: "v14",
		extraKinds:      []string{"ReplicationController", "PodDisruptionBudget", "Deployment"},
		initialReplicas: map[string]int{"usw1": 1, "use1": 1, "euw1": 1}, scaledReplicas: map[string]int{"usw1": 1, "use1": 2, "euw1": 1},
		update: "images: [{name: gcr.io/google-samples/cassandra, newTag: v14}]\n",
	},
}

func TestGenericProfileWithUpstreamManifests(t *testing.T) {
	skipUnlessConfigured(t)
	t.Parallel()
	module := kubernetesModuleDir(t)
	for _, example := range upstreamExamples {
		if !variants.All && example.name != "etcd" {
			continue
		}
		t.Run(example.name, func(t *testing.T) {
			t.Parallel()
			g := newGenericDeployment(t, example, module)
			g.checkInstall()
			g.checkScaleUp()
			g.checkRollingUpdate()
			g.checkScaleDownRefused()
		})
	}
}

// checkInstall checks that all objects in the manifests are created, the replicas have DNS records, and the plan is then empty.
func (g *genericDeployment) checkInstall() {
	g.t.Helper()
	g.expectExit(0, "validate")
	plan := g.mustPlan()
	for _, kind := range append([]string{"StatefulSet", "Service"}, g.example.extraKinds...) {
		if !slices.ContainsFunc(plan.Objects, func(o planner.ObjectChange) bool { return o.Object.Kind == kind }) {
			g.t.Errorf("the plan creates no %s", kind)
		}
	}
	if !slices.ContainsFunc(plan.Notes, func(n string) bool {
		return strings.Contains(n, "podManagementPolicy: Parallel")
	}) && g.hasMultiReplicaCluster() {
		g.t.Errorf("the plan does not say that replicas wait for one another: %q", plan.Notes)
	}
	g.mustApply()
	g.expectSteadyState()
	g.expectEmptyPlan()
}

func (g *genericDeployment) hasMultiReplicaCluster() bool {
	return slices.Max(slices.Collect(maps.Values(g.settings.Replicas))) > 1
}

// checkScaleUp checks that adding replicas restarts none of the existing ones.
func (g *genericDeployment) checkScaleUp() {
	g.t.Helper()
	g.waitForAllPodsReady()
	podEvents := podaudit.StartRecording(g.t, g.sandbox.clients, g.settings.Name)
	existing := g.replicasInUpdateOrder()
	g.writeTopology(func(s *topologySettings) { s.Replicas = maps.Clone(g.example.scaledReplicas) })
	g.mustApply()
	podEvents.Close()
	for _, cluster := range clusterNames {
		for _, e := range podEvents.Events(cluster) {
			if !e.Ready && slices.Contains(existing, cluster+"/"+e.Pod) {
				g.t.Errorf("%s/%s went down during a scale-out", cluster, e.Pod)
			}
		}
	}
	g.expectSteadyState()
	g.expectEmptyPlan()
}

// checkRollingUpdate checks that replicas are updated one at a time across all clusters.
func (g *genericDeployment) checkRollingUpdate() {
	g.t.Helper()
	g.waitForAllPodsReady()
	before := len(g.journalEntries())
	podEvents := podaudit.StartRecording(g.t, g.sandbox.clients, g.settings.Name)
	g.writeKustomization(g.example.update)
	g.writeTopology(func(s *topologySettings) { s.Image = g.example.updatedTag })
	g.mustApply()
	podEvents.Close()
	if order := podEvents.AssertOneDownAtATime(g.t, g.journalEntries()[before:]); !slices.Equal(order, g.replicasInUpdateOrder()) {
		g.t.Errorf("replicas were updated in the order %v, want %v", order, g.replicasInUpdateOrder())
	}
	g.expectSteadyState()
	g.expectEmptyPlan()
}

func (g *genericDeployment) checkScaleDownRefused() {
	g.t.Helper()
	g.writeTopology(func(s *topologySettings) { s.Replicas["use1"]-- })
	if r := g.expectExit(12, "apply", "--auto-approve", "--allow-removal=use1"); !strings.Contains(r.stdout, "scale-in") {
		g.t.Errorf("the refusal is not reported:\n%s%s", r.stdout, r.stderr)
	}
	g.writeTopology(func(s *topologySettings) { s.Replicas["use1"]++ })
	g.expectEmptyPlan()
}
