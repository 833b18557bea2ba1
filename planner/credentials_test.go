package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// nameServer is the state of a fake cluster's in-cluster DNS server.
type nameServer struct {
	account string            // UID of its ServiceAccount
	exists  bool              // whether its Deployment exists
	unready int               // of its two replicas
	tokens  map[string]string // cluster → UID of the ServiceAccount that the token is for
	due     map[string]string // cluster → reason for reissuing
}

func (a *nameServer) apply(cluster string, ref regions.ObjectRef) {
	switch {
	case ref.Kind == "ServiceAccount" && a.account == "":
		a.account = "account-" + cluster
	case ref.Kind == "Deployment":
		a.exists, a.unready = true, 0
	}
}

func (w *world) nameServerState(c regions.Cluster) *regions.NameServerState {
	if w.topology.NameServerInCluster() == nil {
		return nil
	}
	a := w.clusters[c.Name].nameServer
	state := &regions.NameServerState{
		Account: a.account, Exists: a.exists, Seen: true, Wanted: 2, Updated: 2, Total: 2, Ready: 2 - a.unready,
	}
	for _, other := range w.topology.OrderedClusters() {
		if a.tokens[other.Name] == "" && other.Name != c.Name {
			state.Credentials = append(state.Credentials, regions.Credential{Cluster: other.Name, Due: regions.DueNever})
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

func (w *world) nameServerObjects(c regions.Cluster) []map[string]any {
	inside := w.topology.NameServerInCluster()
	if inside == nil {
		return nil
	}
	account := object("v1", "ServiceAccount", c.Namespace, regions.NameServerName("bank"), nil)
	deployment := object("apps/v1", "Deployment", c.Namespace, regions.NameServerName("bank"), map[string]any{"image": inside.Image})
	for _, o := range []map[string]any{account, deployment} {
		o["metadata"].(map[string]any)["labels"] = map[string]any{"app.kubernetes.io/component": regions.NameServerComponent}
	}
	return []map[string]any{account, deployment}
}

// giveCredentials simulates a credentials step.
func (e engine) giveCredentials(s planner.Step) {
	e.Helper()
	a := &e.clusters[s.Cluster].nameServer
	tokens := map[string]string{}
	for peer, account := range a.tokens {
		if _, known := e.topology.ClusterByName(peer); known {
			tokens[peer] = account
		}
	}
	for _, peer := range s.Payload.Peers {
		if e.clusters[peer].nameServer.account == "" {
			e.Fatalf("step %s requests a token from %s for a missing ServiceAccount", s.ID, peer)
		}
		tokens[peer] = e.clusters[peer].nameServer.account
	}
	a.tokens, a.due = tokens, nil
}

func inside(t *regions.Topology) *regions.Topology {
	t.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{
		InCluster: &regions.InClusterServe{Image: "quorate:v1", Forwarder: "coredns:v1"},
	}}}
	return t
}

func addNameServer(t *testing.T, all map[string]func() *world) {
	t.Helper()
	usual := func() *regions.Topology { return inside(deployment(t, "cockroachdb", three, promised)) }
	standing := func(edit func(*world)) func() *world {
		return func() *world { return installed(t, usual()).change(edit) }
	}
	all["authority-install"] = func() *world { return newWorld(t, usual(), "A") }
	all["authority-install-after-objects"] = func() *world { return crashed(t, usual(), "euw1/apply") }
	all["authority-unchanged"] = standing(func(*world) {})
	all["authority-added"] = func() *world {
		return installed(t, deployment(t, "cockroachdb", three, promised)).change(func(w *world) { w.topology = usual() }).change(to("B"))
	}
	all["authority-updated"] = standing(func(w *world) { w.topology.NameServerInCluster().Image = "quorate:v2" })
	all["authority-down"] = standing(func(w *world) { w.clusters["usw1"].nameServer.unready = 2 })
	all["authority-degraded"] = standing(func(w *world) { w.clusters["usw1"].nameServer.unready = 1 })
	all["authority-account-anew"] = standing(func(w *world) { w.clusters["euw1"].nameServer.account = "another" })
	all["authority-tokens-due"] = standing(func(w *world) {
		w.clusters["use1"].nameServer.due = map[string]string{
			"usw1": "expires 2026-04-01T00:00:00Z", "euw1": "expired 2026-03-01T00:00:00Z",
		}
	})
	all["authority-outsider"] = standing(func(w *world) {
		w.clusters["use1"].nameServer.tokens["gone1"] = "account-gone1"
	})
	all["authority-region-added"] = standing(func(w *world) {
		grown(t, three+"; asia: as1*3")(w)
		inside(w.topology)
	})
}

func TestNameServerGoesFirst(t *testing.T) {
	for name, make := range scenarios(t) {
		if !strings.HasPrefix(name, "authority-") {
			continue
		}
		p := make().build()
		reach := closure(p)
		for _, s := range p.Steps {
			for _, before := range p.Steps {
				early := before.Kind == planner.KindCredentials || before.Payload.Condition == planner.ConditionStanding
				early = early && !(startsNameServer(s) && before.Payload.Condition == planner.ConditionStanding)
				late := startsNameServer(s) || s.Kind == planner.KindScale || s.Kind == planner.KindWait || s.Kind == planner.KindInit ||
					s.Disruptive() ||
					s.Kind == planner.KindVerifyDNS && s.Payload.Condition == ""
				if early && late && !reach[s.ID][before.ID] {
					t.Errorf("%s: step %s may run before %s", name, s.ID, before.ID)
				}
			}
			if s.Kind == planner.KindCredentials && s.Disruptive() {
				t.Errorf("%s: step %s is disruptive", name, s.ID)
			}
		}
	}
}

func closure(p *planner.Plan) map[string]map[string]bool {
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
func TestNameServerOfASilentCluster(t *testing.T) {
	w := newWorld(t, inside(deployment(t, "cockroachdb", three, promised)), "A")
	w.clusters["euw1"].unreachable = "dial tcp: i/o timeout"
	p := w.build()
	var got []string
	for _, s := range p.Steps {
		if s.Kind == planner.KindCredentials {
			got = append(got, fmt.Sprint(s.Cluster, s.Payload.Peers))
		}
	}
	if want := []string{"use1[usw1]", "usw1[use1]"}; !slices.Equal(got, want) {
		t.Errorf("credentials %v, want %v", got, want)
	}
	golden.Assert(t, remarks(p), "notes-authority-silent.golden")
}

// Credentials that cannot be read do not count as missing.
func TestCredentialsNotLooked(t *testing.T) {
	w := installed(t, inside(deployment(t, "cockroachdb", three, promised)))
	k := w.clusters["use1"]
	k.nameServer.tokens, k.state.NotLooked = nil, []string{regions.NotLookedCredentials}
	p := w.build()
	if len(p.Steps) > 0 {
		t.Errorf("steps:\n%s", text(p))
	}
	golden.Assert(t, remarks(p), "notes-credentials-not-looked.golden")
}

func TestNameServerInsideStands(t *testing.T) {
	w := newWorld(t, inside(deployment(t, "cockroachdb", three, promised)), "A")
	for _, k := range w.clusters {
		k.state.Sandbox = false
	}
	if got := refused(w.build()); len(got) > 0 {
		t.Errorf("refused with %v", got)
	}
}

func TestCredentialsDue(t *testing.T) {
	topology := inside(deployment(t, "cockroachdb", three+"; asia: as1*3", promised))
	rapid.Check(t, func(r *rapid.T) {
		w := newWorld(r, topology, "A")
		var states []regions.ClusterState
		want := map[string][]string{}
		answers := map[string]bool{}
		for _, c := range topology.OrderedClusters() {
			answers[c.Name] = rapid.Bool().Draw(r, "answers")
			w.clusters[c.Name].nameServer.account = rapid.SampledFrom([]string{"", "one", "two"}).Draw(r, "account")
		}
		for _, c := range topology.OrderedClusters() {
			a := &w.clusters[c.Name].nameServer
			a.tokens, a.due = map[string]string{}, map[string]string{}
			for _, other := range topology.OrderedClusters() {
				if other.Name == c.Name {
					continue
				}
				a.tokens[other.Name] = rapid.SampledFrom([]string{"", "one", "two"}).Draw(r, "had")
				a.due[other.Name] = rapid.SampledFrom([]string{"", "", "expired"}).Draw(r, "due")
				lacks := a.tokens[other.Name] == "" || a.due[other.Name] != "" ||
					a.tokens[other.Name] != w.clusters[other.Name].nameServer.account
				if lacks && answers[c.Name] && answers[other.Name] {
					want[c.Name] = append(want[c.Name], other.Name)
				}
				if a.tokens[other.Name] == "" {
					delete(a.tokens, other.Name)
				}
			}
			if answers[c.Name] {
				states = append(states, regions.ClusterState{Cluster: c.Name, Authority: w.nameServerState(c)})
			}
		}
		got := map[string][]string{}
		for _, d := range planner.CredentialsDue(topology, states) {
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
