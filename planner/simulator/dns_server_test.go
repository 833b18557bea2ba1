package simulator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

func enableInClusterDNS(t *regions.Topology) {
	t.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{
		InCluster: &regions.InClusterServe{Image: "quorate:v1", Forwarder: "coredns:v1"},
	}}}
}

func dnsServerObjects(topology *regions.Topology) []map[string]any {
	in := topology.InClusterDNSServer()
	if in == nil {
		return nil
	}
	name := regions.DNSServerName("bank")
	object := func(api, kind string) map[string]any {
		return map[string]any{"apiVersion": api, "kind": kind, "metadata": map[string]any{
			"name": name, "namespace": "bank", "labels": map[string]any{"app.kubernetes.io/component": regions.DNSServerComponent},
		}, "spec": map[string]any{"image": in.Image}}
	}
	return []map[string]any{object("v1", "ServiceAccount"), object("apps/v1", "Deployment")}
}

func cockroachWithInClusterDNS(image string) testTopology {
	w := cockroachTopology(image)
	w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
	w.edit = enableInClusterDNS
	return w
}

func countStepsOfKind(r *simulatedRun, kind planner.Kind) (done, skipped int) {
	for _, e := range r.journalEntries {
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
func TestInstallWaitsForInClusterDNSServers(t *testing.T) {
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.clusters["east"].dnsServer.queriesToDrop = 5
		w := cockroachWithInClusterDNS(imageV1)
		c := f.prepareApply(w, "install")
		if err := c.executePlan(); err != nil {
			t.Fatalf("%v\n%s", describeRunError(err), f.logTail())
		}
		f.assertConverged(w)
		if done, skipped := countStepsOfKind(c.simulatedRun, planner.KindCredentials); done != 3 || skipped != 0 {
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
func TestDNSTokensRenewedAfterHalfTheirLifetime(t *testing.T) {
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachWithInClusterDNS(imageV1)
		f.mustApply(w, "install")
		time.Sleep(fakeTokenLifetime/2 - 24*time.Hour)
		if plan := f.prepareApply(w, "early").plan; !plan.Empty() {
			t.Errorf("early plan: %v", plan.Steps)
		}
		time.Sleep(2 * 24 * time.Hour)
		c := f.prepareApply(w, "renew")
		if len(c.plan.Steps) != 3 || c.plan.Summary.Disruptive != 0 {
			t.Errorf("plan: %v", c.plan.Steps)
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(w)
	})
}

func TestDNSTokensRenewedSincePlanAreKept(t *testing.T) {
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachWithInClusterDNS(imageV1)
		f.mustApply(w, "install")
		time.Sleep(fakeTokenLifetime/2 + 24*time.Hour)
		c := f.prepareApply(w, "late")
		f.mutateLocked(func() {
			for _, name := range f.clusterNames() {
				for peer, token := range f.clusters[name].dnsServer.tokens {
					f.clusters[name].dnsServer.tokens[peer] = fakeToken{token.account, f.now()}
				}
			}
		})
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if done, skipped := countStepsOfKind(c.simulatedRun, planner.KindCredentials); done != 0 || skipped != 3 {
			t.Errorf("%d credentials steps done, %d skipped", done, skipped)
		}
	})
}

// If a token request fails, the run fails but keeps the other tokens, and the next run issues the rest.
func TestRerunIssuesMissingDNSTokens(t *testing.T) {
	for _, lost := range []writeFault{faultRequestLost, faultResponseLost} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := cockroachWithInClusterDNS(imageV1)
			c := f.prepareApply(w, "unlucky")
			once := false
			c.fault = func(op string, _ int) writeFault {
				if op != "token" || once {
					return noFault
				}
				once = true
				return lost
			}
			if err := c.executePlan(); err == nil {
				t.Errorf("error %v", err)
			}
			f.mustApply(w, "again")
			f.assertConverged(w)
		})
	}
}
