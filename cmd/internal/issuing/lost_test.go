package issuing

import (
	"context"
	"crypto/rand"
	"slices"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// played describes which parts of the database exist.
type played struct {
	runs   bool // one replica in each cluster
	plain  bool // the replicas run without TLS
	disks  bool
	record regions.Record
	mute   []string // clusters whose replicas cannot be queried
}

func (w *world) observed(context.Context) ([]planner.Observation, error) {
	var out []planner.Observation
	for _, c := range w.Topology.OrderedClusters() {
		state := regions.ClusterState{Cluster: c.Name, Certificates: &w.clusters[c.Name].told, Record: w.database.record}
		state.Certificates.Gone = len(w.clusters[c.Name].issued) == 0
		if w.database.disks {
			state.Claims = []regions.ClaimState{{Name: "data-bank-0"}}
		}
		if w.database.runs {
			volume := map[string]any{"secret": map[string]any{"secretName": regions.CertificatesName("bank")}}
			if w.database.plain {
				volume = nil
			}
			template := map[string]any{"spec": map[string]any{"volumes": []any{volume}}}
			state.StatefulSets = []regions.StatefulSetState{{
				Name: "bank", Replicas: 1, CurrentRevision: "r", Revisions: []regions.Revision{{Name: "r", Template: template}},
			}}
			state.Pods = []regions.PodState{{
				ID: regions.ReplicaID{Cluster: c.Name, Pool: "bank"}, Phase: "Running", Ready: true, Revision: "r",
			}}
		}
		out = append(out, planner.Observation{Cluster: c.Name, State: state})
	}
	return out, nil
}

func (w *world) testimony(_ context.Context, id regions.ReplicaID) certificates.Witness {
	if slices.Contains(w.database.mute, id.Cluster) {
		return certificates.Witness{Cluster: id.Cluster, Replica: id.Pod(), Silent: "refused"}
	}
	return certificates.Witness{Cluster: id.Cluster, Replica: id.Pod(), Trusted: w.clusters[id.Cluster].trusted}
}

// loses deletes the CA from all clusters, and optionally the certificates too.
func (w *world) loses(all bool) {
	for _, c := range w.clusters {
		c.ca = nil
		if all {
			c.told, c.issued = regions.CertificatesState{}, nil
		}
	}
}

// replaces simulates `quorate certs rotate --ca`.
func (w *world) replaces(generation int) {
	w.t.Helper()
	w.given.Rotation = planner.RotateAuthority
	w.issue(generation)
	w.given.Rotation = ""
}

// The CA is restored from another cluster. If all clusters have lost its key, no second CA is created.
func TestLostAuthority(t *testing.T) {
	t.Parallel()
	for _, all := range []bool{false, true} {
		w := certified(t)
		w.issue(0)
		w.database.runs = true
		w.clusters["use1"].ca, w.clusters["usw1"].ca = nil, nil
		if got := w.Unkept(t.Context()); !slices.Equal(got, []string{"use1", "usw1"}) {
			t.Errorf("the CA is reported missing in %v", got)
		}
		w.issue(0)
		if got := w.keeping(); len(got) != 3 {
			t.Errorf("the CA was restored only in %v", got)
		}
		w.loses(all)
		if err := w.Issue(t.Context(), "use1", 0); err == nil || len(w.keeping()) > 0 {
			t.Errorf("all objects lost %t: a second CA was created in %v, although replicas trust the first", all, w.keeping())
		}
		if _, _, err := w.IssueClient(t.Context(), "shop"); err == nil {
			t.Errorf("all objects lost %t: a client gets a certificate from a CA whose key is lost", all)
		}
	}
}

// The replicas keep trusting the lost CA alongside the new one, even if their certificate Secrets were also deleted. Remaining
// certificates stay in use until all replicas trust both.
func TestReplaceALostAuthority(t *testing.T) {
	t.Parallel()
	for _, all := range []bool{false, true} {
		w := certified(t)
		w.issue(0)
		former := w.clusters["use1"].trusted
		keys := string(w.clusters["use1"].issued[0].Key)
		w.database.runs = true
		w.loses(all)
		w.replaces(1)
		w.trusting()
		for name, c := range w.clusters {
			if !(certificates.Trust{Trusted: c.trusted}).Includes(former) {
				t.Errorf("all objects lost %t: %s no longer trusts the lost CA", all, name)
			}
		}
		if kept := string(w.clusters["use1"].issued[0].Key) == keys; kept == all {
			t.Errorf("all objects lost %t: the replicas keep their keys: %t", all, kept)
		}
		for generation := 1; generation <= 3; generation++ {
			w.issue(generation)
			w.trusting()
			if _, _, err := w.IssueClient(t.Context(), "shop"); err != nil {
				t.Errorf("all objects lost %t, generation %d: a client gets no certificate: %v", all, generation, err)
			}
		}
		for name, c := range w.clusters {
			if (certificates.Trust{Trusted: c.trusted}).Includes(former) {
				t.Errorf("all objects lost %t: %s still trusts the lost CA", all, name)
			}
		}
	}
}

// If the replicas of only one cluster report their CA, the state ConfigMaps decide for the other clusters.
func TestNobodyKnowsWhomToTrust(t *testing.T) {
	t.Parallel()
	w := certified(t)
	w.issue(0)
	former := w.clusters["use1"].trusted
	w.database.runs, w.database.mute = true, []string{"use1", "use2", "usw1"}
	w.loses(true)
	w.given.Rotation = planner.RotateAuthority
	if err := w.Issue(t.Context(), "use1", 1); err == nil || len(w.keeping()) > 0 {
		t.Errorf("the CA is replaced in %v based on a single cluster", w.keeping())
	}
	w.database.record = regions.Record{Exists: true, Trust: regions.TrustRecord{Trusted: former}}
	w.replaces(1)
	w.trusting()
}

// Confirmation is required only if a stopped database may have had clients with certificates.
func TestNewAuthority(t *testing.T) {
	t.Parallel()
	installed := regions.Record{Exists: true, Database: regions.DatabaseRecord{ClusterID: "id"}}
	for name, test := range map[string]struct {
		database    played
		said, fails bool
	}{
		"nothing is installed":                {},
		"an installation was interrupted":     {database: played{disks: true, record: regions.Record{Exists: true}}},
		"replicas reverted to no TLS":         {database: played{runs: true, plain: true, disks: true, record: installed}},
		"only PVCs remain":                    {database: played{disks: true}, fails: true},
		"PVCs and the state ConfigMap remain": {database: played{disks: true, record: installed}, fails: true},
		"only PVCs remain, with override":     {database: played{disks: true}, said: true},
		"replicas are running, with override": {database: played{runs: true, disks: true, record: installed}, said: true, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := certified(t)
			w.database, w.given.NewCA = test.database, test.said
			err := w.Issue(t.Context(), "use1", 0)
			if (err != nil) != test.fails || (len(w.keeping()) == 0) != test.fails {
				t.Errorf("%v, and a CA is stored in %v", err, w.keeping())
			}
		})
	}
}

func TestSilentKeeper(t *testing.T) {
	t.Parallel()
	w := certified(t)
	w.issue(0)
	w.clusters["euw1"].silent = true
	if err := w.Issue(t.Context(), "use1", 0); err != nil {
		t.Errorf("use1 gets no certificates while euw1 is unreachable: %v", err)
	}
	if err := w.Issue(t.Context(), "use1", 1); err == nil {
		t.Error("the next CA is created while euw1, which may have one, is unreachable")
	}
	w.clusters["use1"].ca, w.clusters["usw1"].ca = nil, nil
	if err := w.Issue(t.Context(), "use1", 0); err == nil {
		t.Error("a CA is created while euw1, which stores one, is unreachable")
	}
}

func TestAuthorityThatNobodyTrusts(t *testing.T) {
	t.Parallel()
	w := certified(t)
	w.issue(0)
	w.database.runs = true
	observed, _ := w.observed(t.Context())
	if in := w.found(observed); planner.RefusedCA(in) != nil || in.CA.Kept == "" {
		t.Errorf("the replicas' own CA is refused: %+v", planner.RefusedCA(in))
	}
	other, err := certificates.NewCA("bank", w.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	content, err := certificates.Authorities{Present: other}.Secret()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range w.clusters {
		c.ca = content
	}
	if refused := planner.RefusedCA(w.found(observed)); refused == nil || refused.Code != "ca-foreign" {
		t.Errorf("a CA that no replica trusts is refused with %+v", refused)
	}
}

func (w *world) input(observed []planner.Observation) planner.Input {
	in := w.given
	in.Topology, in.Profile, in.Observed, in.Now = w.Topology, w.Profile, observed, w.Now()
	return in
}

func (w *world) found(observed []planner.Observation) planner.Input {
	in := w.Input(observed)
	in.CA = w.FindCA(w.t.Context(), observed)
	return in
}
