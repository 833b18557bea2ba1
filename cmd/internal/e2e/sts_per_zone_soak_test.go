//go:build soak

package e2e

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/regions"
)

// If the API servers do not copy zone labels to pods (before Kubernetes 1.35, or with the feature gate off), podLabel is refused with a
// hint. With one StatefulSet per availability zone, the database is installed, updated one replica at a time across the zones, and scaled
// up. Changing locality.zone afterwards is refused.
func TestStatefulSetPerZone(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, reserveOldKubernetesSandbox(t), "zoned")
	locality := func(mode string) func(*topologySettings) { return func(s *topologySettings) { s.Locality = mode } }
	d.writeTopology(func(s *topologySettings) {
		s.Soak, s.CanarySoak, s.Replicas = "100ms", "200ms", map[string]int{"usw1": 1, "use1": 3, "euw1": 2}
		s.Locality = "podLabel"
	})
	wantCode := "zone-not-copied"
	if regions.PredatesZoneLabelCopy(d.sandbox.version) {
		wantCode = "server-too-old"
	}
	refusals := d.planWithExitCode(12).Refusals
	if len(refusals) == 0 {
		t.Fatal("the plan exits as refused, but lists no refusal")
	}
	for _, r := range refusals {
		if r.Code != wantCode || !strings.Contains(r.Hint, "statefulSetPerZone") {
			t.Errorf("refused with %+v, want %s and a hint", r, wantCode)
		}
	}
	d.expectExit(12, "apply", "--auto-approve")

	d.writeTopology(locality("statefulSetPerZone"))
	d.mustApply()
	d.expectReplicasInZones("v25.4.0", "euw1/europe-west1-a europe-west1-b", "use1/us-east1-a us-east1-b us-east1-c", "usw1/us-west1-a")
	d.expectEmptyPlan()

	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "zoned")
	before := len(d.journalEntries())
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	d.mustApply()
	podEvents.Close()
	want := []string{
		"usw1/zoned-us-west1-a-0", "use1/zoned-us-east1-c-0", "use1/zoned-us-east1-b-0", "use1/zoned-us-east1-a-0",
		"euw1/zoned-europe-west1-b-0", "euw1/zoned-europe-west1-a-0",
	}
	if order := podEvents.AssertOneDownAtATime(t, d.journalEntries()[before:]); !slices.Equal(order, want) {
		t.Errorf("replicas were updated in the order %v, want %v", order, want)
	}

	d.writeTopology(func(s *topologySettings) { s.Replicas["use1"] = 4 })
	if plan := d.mustPlan(); len(plan.Objects) > 0 || len(plan.DNS.Changes) != 1 ||
		plan.DNS.Changes[0].Name != "zoned-us-east1-a-1.use1.zoned.db.example.com." {
		t.Errorf("adding one replica changes %v and the DNS records %v", plan.Objects, plan.DNS.Changes)
	}
	d.mustApply()
	d.expectReplicasInZones("v25.4.1", "euw1/europe-west1-a europe-west1-b", "use1/us-east1-a us-east1-a us-east1-b us-east1-c",
		"usw1/us-west1-a")
	d.expectEmptyPlan()

	d.writeTopology(locality("none"))
	if r := d.expectExit(12, "plan"); !strings.Contains(r.stdout, "locality.zone") || !strings.Contains(r.stdout, "statefulSetPerZone") {
		t.Errorf("reverting is not refused with a reason:\n%s%s", r.stdout, r.stderr)
	}
}

// expectReplicasInZones checks that the replicas of every cluster are ready with the image in the given zones, each in that zone's
// StatefulSet. They must all have DNS records, and one PodDisruptionBudget must cover them.
func (d *testDeployment) expectReplicasInZones(image string, clusters ...string) {
	d.t.Helper()
	var got []string
	for _, c := range d.readStatus(0).Clusters {
		var zones []string
		for _, p := range c.Pools {
			if p.Hold != "held" {
				d.t.Errorf("%s: a pool is %s", c.Name, p.Hold)
			}
			for _, m := range p.Members {
				if !m.Ready || m.State != "right" || !strings.HasSuffix(m.Image, ":"+image) || !strings.Contains(m.ID, m.Zone) {
					d.t.Errorf("%s is not settled at %s in its zone: %+v", m.ID, image, m)
				}
				zones = append(zones, m.Zone)
			}
		}
		slices.Sort(zones)
		got = append(got, c.Name+"/"+strings.Join(zones, " "))
		budget, err := d.sandbox.clients[c.Name].PolicyV1().PodDisruptionBudgets(d.settings.Name).Get(d.t.Context(), d.settings.Name,
			metav1.GetOptions{})
		if err != nil || int(budget.Status.ExpectedPods) != len(zones) {
			d.t.Errorf("%s: the PodDisruptionBudget covers %d of %d pods, %v", c.Name, budget.Status.ExpectedPods, len(zones), err)
		}
	}
	if slices.Sort(got); !slices.Equal(got, clusters) {
		d.t.Errorf("zones of replicas: %q, want %q", got, clusters)
	}
}
