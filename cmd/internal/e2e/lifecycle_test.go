package e2e

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// One deployment is installed, upgraded and scaled up. Soak runs repeat this on clusters that behave like Kubernetes before 1.35.
func TestLifecycle(t *testing.T) {
	skipUnlessConfigured(t)
	t.Parallel()
	gates := map[string]func(*testing.T) *sandboxHandle{"gate-on": func(t *testing.T) *sandboxHandle { return sharedSandbox(t, "gate-on") }}
	if variants.All {
		gates["gate-off"] = reserveOldKubernetesSandbox
	}
	for name, gate := range gates {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newTestDeployment(t, gate(t), "story")
			d.writeTopology(func(s *topologySettings) {
				s.Replicas = replicasPerCluster(3)
				if name == "gate-on" {
					s.TLS = ""
				}
			})
			d.checkInstall()
			d.checkUpgrade()
			d.checkScaleUp()
		})
	}
}

// checkInstall checks that the regions start in order, the database is initialised exactly once, and the plan is then empty.
func (d *testDeployment) checkInstall() {
	d.t.Helper()
	d.expectExit(2, "plan", "--detailed-exitcode")
	if steps := d.mustPlan().Steps; !slices.ContainsFunc(steps, func(s planner.Step) bool {
		return s.Kind == planner.KindInit && strings.Contains(s.Summary, "use1/story-0")
	}) {
		d.t.Fatalf("the plan does not initialise in slot 0: %+v", steps)
	}
	d.applyAndCompareWithRehearsal("")
	d.expectSteadyState()
	if inits := d.sandbox.databaseInitTargets(d.t, d.settings.Name); !slices.Equal(inits, []string{"use1/story/story-0"}) {
		d.t.Fatalf("inits: %v, want exactly one, in use1/story/story-0", inits)
	}
	var started []string
	for _, e := range d.journalEntries() {
		if e.Event == journal.StepWrote && e.Kind == "scale" {
			started = append(started, e.Cluster)
		}
	}
	if !slices.Equal(started, clusterNames) {
		d.t.Errorf("regions started in the order %v, want %v", started, clusterNames)
	}
	d.expectEmptyPlan()
}

// checkUpgrade checks that the canary is updated first, and that at most one replica is down across all clusters.
func (d *testDeployment) checkUpgrade() {
	d.t.Helper()
	before := len(d.journalEntries())
	podEvents := podaudit.StartRecording(d.t, d.sandbox.clients, d.settings.Name)
	previous := d.saveTopologyCopy()
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	tolerated := regions.FailureZone
	if d.settings.Locality == "none" { // the database does not know its availability zones
		tolerated = regions.FailureNode
	}
	for _, step := range d.mustPlan().Steps {
		if !step.Disruptive() {
			continue
		}
		if e := step.FaultTolerance; e.LargestTolerated() != tolerated {
			d.t.Errorf("%s: %v, want exactly the loss of a %s tolerated", step.ID, e, tolerated)
		}
	}
	d.applyAndCompareWithRehearsal(previous)
	podEvents.Close()
	order := podEvents.AssertOneDownAtATime(d.t, d.journalEntries()[before:])
	want := []string{
		"usw1/story-2", "usw1/story-1", "usw1/story-0",
		"use1/story-2", "use1/story-1", "use1/story-0",
		"euw1/story-2", "euw1/story-1", "euw1/story-0",
	}
	if !slices.Equal(order, want) {
		d.t.Errorf("replicas were updated in the order %v, want %v", order, want)
	}
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// checkScaleUp checks that adding replicas restarts none of the existing ones.
func (d *testDeployment) checkScaleUp() {
	d.t.Helper()
	podEvents := podaudit.StartRecording(d.t, d.sandbox.clients, d.settings.Name)
	previous := d.saveTopologyCopy()
	d.writeTopology(func(s *topologySettings) { s.Replicas["use1"] = 5; s.Replicas["euw1"] = 4 })
	d.applyAndCompareWithRehearsal(previous)
	podEvents.Close()
	for _, cluster := range clusterNames {
		for _, e := range podEvents.Events(cluster) {
			if !e.Ready && strings.HasSuffix(e.Pod, "-0") {
				d.t.Errorf("%s/%s went down during a scale-out", cluster, e.Pod)
			}
		}
	}
	if inits := d.sandbox.databaseInitTargets(d.t, d.settings.Name); len(inits) != 1 {
		d.t.Errorf("the database was initialised in %v", inits)
	}
	d.expectSteadyState()
	d.expectEmptyPlan()
}
