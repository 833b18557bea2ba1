package fleet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func inside(t *regions.Topology) {
	t.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{
		InCluster: &regions.InClusterServe{Image: "quorate:v1", Forwarder: "coredns:v1"},
	}}}
}

func nameServerObjects(topology *regions.Topology) []map[string]any {
	in := topology.NameServerInCluster()
	if in == nil {
		return nil
	}
	name := regions.NameServerName("bank")
	object := func(api, kind string) map[string]any {
		return map[string]any{"apiVersion": api, "kind": kind, "metadata": map[string]any{
			"name": name, "namespace": "bank", "labels": map[string]any{"app.kubernetes.io/component": regions.NameServerComponent},
		}, "spec": map[string]any{"image": in.Image}}
	}
	return []map[string]any{object("v1", "ServiceAccount"), object("apps/v1", "Deployment")}
}

func wantInside(image string) wanted {
	w := want(image)
	w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
	w.edit = inside
	return w
}

func ranKinds(r *run, kind planner.Kind) (done, skipped int) {
	for _, e := range r.entries {
		switch {
		case e.Kind != string(kind):
		case e.Event == journal.StepDone:
			done++
		case e.Event == journal.StepSkipped:
			skipped++
		}
	}
	return done, skipped
}

// The installation issues credentials for every in-cluster DNS server, and waits for one that is slow to respond.
func TestNameServerInstalled(t *testing.T) {
	simulate(t, defaults(), func(f *fleet) {
		f.clusters["east"].nameServer.silent = 5
		w := wantInside(imageOne)
		c := f.prepare(w, "install")
		if err := c.execute(); err != nil {
			t.Fatalf("%v\n%s", account(err), f.tail())
		}
		f.settled(w)
		if done, skipped := ranKinds(c.run, planner.KindCredentials); done != 3 || skipped != 0 {
			t.Errorf("%d credentials steps done, %d skipped", done, skipped)
		}
		waited := slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventStepWait && strings.Contains(e.Message, "east") && strings.Contains(e.Message, "i/o timeout")
		})
		if !waited {
			t.Error("the wait reason was not reported")
		}
	})
}

// After half of the tokens' lifetime, an apply renews them without restarting a replica. Before and after that, the plan is empty.
func TestCredentialsRenewed(t *testing.T) {
	simulate(t, defaults(), func(f *fleet) {
		w := wantInside(imageOne)
		f.mustApply(w, "install")
		time.Sleep(simLifetime/2 - 24*time.Hour)
		if plan := f.prepare(w, "early").plan; !plan.Empty() {
			t.Errorf("early plan: %v", plan.Steps)
		}
		time.Sleep(2 * 24 * time.Hour)
		c := f.prepare(w, "renew")
		if len(c.plan.Steps) != 3 || c.plan.Summary.Disruptive != 0 {
			t.Errorf("plan: %v", c.plan.Steps)
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(w)
	})
}

func TestCredentialsRenewedMeanwhile(t *testing.T) {
	simulate(t, defaults(), func(f *fleet) {
		w := wantInside(imageOne)
		f.mustApply(w, "install")
		time.Sleep(simLifetime/2 + 24*time.Hour)
		c := f.prepare(w, "late")
		f.do(func() {
			for _, name := range f.names() {
				for peer, token := range f.clusters[name].nameServer.tokens {
					f.clusters[name].nameServer.tokens[peer] = simToken{token.account, f.now()}
				}
			}
		})
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		if done, skipped := ranKinds(c.run, planner.KindCredentials); done != 0 || skipped != 3 {
			t.Errorf("%d credentials steps done, %d skipped", done, skipped)
		}
	})
}

// If a token request fails, the run fails but keeps the other tokens, and the next run issues the rest.
func TestCredentialsLost(t *testing.T) {
	for _, lost := range []fault{lostBefore, lostAfter} {
		simulate(t, defaults(), func(f *fleet) {
			w := wantInside(imageOne)
			c := f.prepare(w, "unlucky")
			once := false
			c.fault = func(op string, _ int) fault {
				if op != "token" || once {
					return fine
				}
				once = true
				return lost
			}
			if err := c.execute(); err == nil {
				t.Errorf("error %v", err)
			}
			f.mustApply(w, "again")
			f.settled(w)
		})
	}
}
