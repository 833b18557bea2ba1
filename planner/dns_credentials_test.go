package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// fakeDNSServer is the state of a fake cluster's in-cluster DNS server.
type fakeDNSServer struct {
	account string            // UID of its ServiceAccount
	exists  bool              // whether its Deployment exists
	unready int               // of its two replicas
	tokens  map[string]string // cluster → UID of the ServiceAccount that the token is for
	due     map[string]string // cluster → reason for reissuing
}

func (a *fakeDNSServer) applyObject(cluster string, ref regions.ObjectRef) {
	switch {
	case ref.Kind == "ServiceAccount" && a.account == "":
		a.account = "account-" + cluster
	case ref.Kind == "Deployment":
		a.exists, a.unready = true, 0
	}
}

func (w *fakeDeployment) dnsServerState(c regions.Cluster) *regions.DNSServerState {
	if w.topology.InClusterDNSServer() == nil {
		return nil
	}
	a := w.clusters[c.Name].dnsServer
	state := &regions.DNSServerState{
		Account: a.account, Exists: a.exists, Seen: true, Desired: 2, Updated: 2, Total: 2, Ready: 2 - a.unready,
	}
	for _, other := range w.topology.OrderedClusters() {
		if a.tokens[other.Name] == "" && other.Name != c.Name {
			state.Credentials = append(state.Credentials, regions.Credential{Cluster: other.Name, Due: regions.ReasonNeverIssued})
		}
	}
	for peer, account := range a.tokens {
		_, known := w.topology.ClusterByName(peer)
		state.Credentials = append(state.Credentials, regions.Credential{
			Cluster: peer, Account: account, Expires: time.Unix(1e9, 0), Due: a.due[peer], Extra: !known,
		})
	}
	slices.SortFunc(state.Credentials, func(a, b regions.Credential) int { return strings.Compare(a.Cluster, b.Cluster) })
	return state
}

func (w *fakeDeployment) dnsServerObjects(c regions.Cluster) []map[string]any {
	inCluster := w.topology.InClusterDNSServer()
	if inCluster == nil {
		return nil
	}
	account := newObject("v1", "ServiceAccount", c.Namespace, regions.DNSServerName("bank"), nil)
	deployment := newObject("apps/v1", "Deployment", c.Namespace, regions.DNSServerName("bank"), map[string]any{"image": inCluster.Image})
	for _, o := range []map[string]any{account, deployment} {
		o["metadata"].(map[string]any)["labels"] = map[string]any{"app.kubernetes.io/component": regions.DNSServerComponent}
	}
	return []map[string]any{account, deployment}
}

// issueDNSCredentials simulates a credentials step.
func (e fakeEngine) issueDNSCredentials(s planner.Step) {
	e.Helper()
	a := &e.clusters[s.Cluster].dnsServer
	tokens := map[string]string{}
	for peer, account := range a.tokens {
		if _, known := e.topology.ClusterByName(peer); known {
			tokens[peer] = account
		}
	}
	for _, peer := range s.Payload.Peers {
		if e.clusters[peer].dnsServer.account == "" {
			e.Fatalf("step %s requests a token from %s for a missing ServiceAccount", s.ID, peer)
		}
		tokens[peer] = e.clusters[peer].dnsServer.account
	}
	a.tokens, a.due = tokens, nil
}

func withInClusterDNS(t *regions.Topology) *regions.Topology {
	t.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{
		InCluster: &regions.InClusterServe{Image: "quorate:v1", Forwarder: "coredns:v1"},
	}}}
	return t
}

func addDNSServerScenarios(t *testing.T, all map[string]func() *fakeDeployment) {
	t.Helper()
	baseline := func() *regions.Topology {
		return withInClusterDNS(mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	installedWith := func(edit func(*fakeDeployment)) func() *fakeDeployment {
		return func() *fakeDeployment { return installedDeployment(t, baseline()).withEdit(edit) }
	}
	all["authority-install"] = func() *fakeDeployment { return newFakeDeployment(t, baseline(), "A") }
	all["authority-install-after-objects"] = func() *fakeDeployment { return newInterruptedInstall(t, baseline(), "euw1/apply") }
	all["authority-unchanged"] = installedWith(func(*fakeDeployment) {})
	all["authority-added"] = func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
			surviveRegionGoal)).withEdit(func(w *fakeDeployment) { w.topology = baseline() }).withEdit(setImage("B"))
	}
	all["authority-updated"] = installedWith(func(w *fakeDeployment) { w.topology.InClusterDNSServer().Image = "quorate:v2" })
	all["authority-down"] = installedWith(func(w *fakeDeployment) { w.clusters["usw1"].dnsServer.unready = 2 })
	all["authority-degraded"] = installedWith(func(w *fakeDeployment) { w.clusters["usw1"].dnsServer.unready = 1 })
	all["authority-account-anew"] = installedWith(func(w *fakeDeployment) { w.clusters["euw1"].dnsServer.account = "another" })
	all["authority-tokens-due"] = installedWith(func(w *fakeDeployment) {
		w.clusters["use1"].dnsServer.due = map[string]string{
			"usw1": "expires 2026-04-01T00:00:00Z", "euw1": "expired 2026-03-01T00:00:00Z",
		}
	})
	all["authority-outsider"] = installedWith(func(w *fakeDeployment) {
		w.clusters["use1"].dnsServer.tokens["gone1"] = "account-gone1"
	})
	all["authority-region-added"] = installedWith(func(w *fakeDeployment) {
		scaleToLayout(t, nineReplicaLayout+"; asia: as1*3")(w)
		withInClusterDNS(w.topology)
	})
}

func TestDNSServerStartsBeforeReplicas(t *testing.T) {
	for name, make := range planScenarios(t) {
		if !strings.HasPrefix(name, "authority-") {
			continue
		}
		p := make().buildPlan()
		deps := stepPredecessors(p)
		for _, s := range p.Steps {
			for _, before := range p.Steps {
				early := before.Kind == planner.KindCredentials || before.Payload.Condition == planner.ConditionDNSServerReady
				early = early && !(isDNSServerStartStep(s) && before.Payload.Condition == planner.ConditionDNSServerReady)
				late := isDNSServerStartStep(s) || s.Kind == planner.KindScale || s.Kind == planner.KindWait ||
					s.Kind == planner.KindInit ||
					s.Disruptive() ||
					s.Kind == planner.KindVerifyDNS && s.Payload.Condition == ""
				if early && late && !deps[s.ID][before.ID] {
					t.Errorf("%s: step %s may run before %s", name, s.ID, before.ID)
				}
			}
			if s.Kind == planner.KindCredentials && s.Disruptive() {
				t.Errorf("%s: step %s is disruptive", name, s.ID)
			}
		}
	}
}

func stepPredecessors(p *planner.Plan) map[string]map[string]bool {
	out := map[string]map[string]bool{}
	for _, s := range p.Steps {
		out[s.ID] = map[string]bool{}
		for _, need := range s.Needs {
			out[s.ID][need] = true
			for before := range out[need] {
				out[s.ID][before] = true
			}
		}
	}
	return out
}

// Steps that involve the unreachable cluster are omitted with a note, and the rest is planned.
func TestDNSCredentialsSkipUnreachableCluster(t *testing.T) {
	w := newFakeDeployment(t, withInClusterDNS(mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)), "A")
	w.clusters["euw1"].unreachable = "dial tcp: i/o timeout"
	p := w.buildPlan()
	var got []string
	for _, s := range p.Steps {
		if s.Kind == planner.KindCredentials {
			got = append(got, fmt.Sprint(s.Cluster, s.Payload.Peers))
		}
	}
	if want := []string{"use1[usw1]", "usw1[use1]"}; !slices.Equal(got, want) {
		t.Errorf("credentials %v, want %v", got, want)
	}
	golden.Assert(t, formatNotesAndRefusals(p), "notes-authority-silent.golden")
}

// Credentials that cannot be read do not count as missing.
func TestUnreadableDNSCredentialsAreNoted(t *testing.T) {
	w := installedDeployment(t, withInClusterDNS(mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)))
	k := w.clusters["use1"]
	k.dnsServer.tokens, k.state.Forbidden = nil, []string{regions.UnreadDNSCredentials}
	p := w.buildPlan()
	if len(p.Steps) > 0 {
		t.Errorf("steps:\n%s", formatPlan(p))
	}
	golden.Assert(t, formatNotesAndRefusals(p), "notes-credentials-not-looked.golden")
}

func TestInClusterDNSSufficesOutsideSandbox(t *testing.T) {
	w := newFakeDeployment(t, withInClusterDNS(mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)), "A")
	for _, k := range w.clusters {
		k.state.Sandbox = false
	}
	if got := refusalCodes(w.buildPlan()); len(got) > 0 {
		t.Errorf("refused with %v", got)
	}
}

func TestDNSCredentialsIssuedOnlyWhenDue(t *testing.T) {
	topology := withInClusterDNS(mustParseTopology(t, "cockroachdb", nineReplicaLayout+"; asia: as1*3", surviveRegionGoal))
	sampling.Mark(t)
	rapid.Check(t, func(r *rapid.T) {
		w := newFakeDeployment(r, topology, "A")
		var states []regions.ClusterState
		want := map[string][]string{}
		isReachable := map[string]bool{}
		for _, c := range topology.OrderedClusters() {
			isReachable[c.Name] = rapid.Bool().Draw(r, "answers")
			w.clusters[c.Name].dnsServer.account = rapid.SampledFrom([]string{"", "one", "two"}).Draw(r, "account")
		}
		for _, c := range topology.OrderedClusters() {
			a := &w.clusters[c.Name].dnsServer
			a.tokens, a.due = map[string]string{}, map[string]string{}
			for _, other := range topology.OrderedClusters() {
				if other.Name == c.Name {
					continue
				}
				a.tokens[other.Name] = rapid.SampledFrom([]string{"", "one", "two"}).Draw(r, "had")
				a.due[other.Name] = rapid.SampledFrom([]string{"", "", "expired"}).Draw(r, "due")
				missing := a.tokens[other.Name] == "" || a.due[other.Name] != "" ||
					a.tokens[other.Name] != w.clusters[other.Name].dnsServer.account
				if missing && isReachable[c.Name] && isReachable[other.Name] {
					want[c.Name] = append(want[c.Name], other.Name)
				}
				if a.tokens[other.Name] == "" {
					delete(a.tokens, other.Name)
				}
			}
			if isReachable[c.Name] {
				states = append(states, regions.ClusterState{Cluster: c.Name, DNSServer: w.dnsServerState(c)})
			}
		}
		got := map[string][]string{}
		for _, d := range planner.DNSCredentialsUpdates(topology, states) {
			got[d.Cluster] = d.Peers
			if d.Why == "" || len(d.Extra) > 0 {
				r.Fatalf("due %+v", d)
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			r.Fatalf("due %v, want %v", got, want)
		}
	})
}
