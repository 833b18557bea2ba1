//go:build soak

package e2e

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/regions"
)

// If the API servers do not copy zone labels to pods (before Kubernetes 1.35, or with the feature gate off), podLabel is refused with a
// hint. With one StatefulSet per availability zone, the database is installed, updated one replica at a time across the zones, and scaled
// up. Changing locality.zone afterwards is refused.
func TestPerZone(t *testing.T) {
	t.Parallel()
	b := newBank(t, formerSandbox(t), "zoned")
	locality := func(way string) func(*settings) { return func(s *settings) { s.Locality = way } }
	b.write(func(s *settings) {
		s.Soak, s.CanarySoak, s.Replicas = "100ms", "200ms", map[string]int{"usw1": 1, "use1": 3, "euw1": 2}
		s.Locality = "podLabel"
	})
	why := "zone-not-copied"
	if regions.IsBeforeZoneCopy(kubernetesVersion) {
		why = "server-too-old"
	}
	refusals := b.planned(12).Refusals
	if len(refusals) == 0 {
		t.Fatal("the plan exits as refused, but lists no refusal")
	}
	for _, r := range refusals {
		if r.Code != why || !strings.Contains(r.Hint, "statefulSetPerZone") {
			t.Errorf("refused with %+v, want %s and a hint", r, why)
		}
	}
	b.expect(12, "apply", "--auto-approve")

	b.write(locality("statefulSetPerZone"))
	b.apply()
	b.expectZoned("v25.4.0", "euw1/europe-west1-a europe-west1-b", "use1/us-east1-a us-east1-b us-east1-c", "usw1/us-west1-a")
	b.expectEmpty()

	recorded := podwatch.Record(t, b.sandbox.clients, "zoned")
	before := len(b.journals())
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	b.apply()
	recorded.Close()
	want := []string{
		"usw1/zoned-us-west1-a-0", "use1/zoned-us-east1-c-0", "use1/zoned-us-east1-b-0", "use1/zoned-us-east1-a-0",
		"euw1/zoned-europe-west1-b-0", "euw1/zoned-europe-west1-a-0",
	}
	if order := recorded.Judge(t, b.journals()[before:]); !slices.Equal(order, want) {
		t.Errorf("replicas were updated in the order %v, want %v", order, want)
	}

	b.write(func(s *settings) { s.Replicas["use1"] = 4 })
	if plan := b.plan(); len(plan.Objects) > 0 || len(plan.DNS.Changes) != 1 ||
		plan.DNS.Changes[0].Name != "zoned-us-east1-a-1.use1.zoned.db.example.com." {
		t.Errorf("adding one replica changes %v and the DNS records %v", plan.Objects, plan.DNS.Changes)
	}
	b.apply()
	b.expectZoned("v25.4.1", "euw1/europe-west1-a europe-west1-b", "use1/us-east1-a us-east1-a us-east1-b us-east1-c", "usw1/us-west1-a")
	b.expectEmpty()

	b.write(locality("none"))
	if r := b.expect(12, "plan"); !strings.Contains(r.stdout, "locality.zone") || !strings.Contains(r.stdout, "statefulSetPerZone") {
		t.Errorf("reverting is not refused with a reason:\n%s%s", r.stdout, r.stderr)
	}
}

// expectZoned checks that the replicas of every cluster are ready with the image in the given zones, each in that zone's StatefulSet.
// They must all have DNS records, and one PodDisruptionBudget must cover them.
func (b *bank) expectZoned(image string, clusters ...string) {
	b.t.Helper()
	var got []string
	for _, c := range b.status(0).Clusters {
		var zones []string
		for _, p := range c.Pools {
			if p.Hold != "held" {
				b.t.Errorf("%s: a pool is %s", c.Name, p.Hold)
			}
			for _, m := range p.Members {
				if !m.Ready || m.State != "right" || !strings.HasSuffix(m.Image, ":"+image) || !strings.Contains(m.ID, m.Zone) {
					b.t.Errorf("%s is not settled at %s in its zone: %+v", m.ID, image, m)
				}
				zones = append(zones, m.Zone)
			}
		}
		slices.Sort(zones)
		got = append(got, c.Name+"/"+strings.Join(zones, " "))
		budget, err := b.sandbox.clients[c.Name].PolicyV1().PodDisruptionBudgets(b.settings.Name).Get(b.t.Context(), b.settings.Name,
			metav1.GetOptions{})
		if err != nil || int(budget.Status.ExpectedPods) != len(zones) {
			b.t.Errorf("%s: the PodDisruptionBudget covers %d of %d pods, %v", c.Name, budget.Status.ExpectedPods, len(zones), err)
		}
	}
	if slices.Sort(got); !slices.Equal(got, clusters) {
		b.t.Errorf("zones of replicas: %q, want %q", got, clusters)
	}
}
