package certissuer

import (
	"context"
	"crypto/rand"
	"slices"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// fakeDatabase describes which parts of the database exist.
type fakeDatabase struct {
	running      bool // one replica in each cluster
	insecure     bool // the replicas run without TLS
	hasPVCs      bool
	record       regions.StateConfigMap
	unresponsive []string // clusters whose replicas cannot be queried
}

func (w *testDeployment) observeClusters(context.Context) ([]planner.Observation, error) {
	var out []planner.Observation
	for _, c := range w.Topology.OrderedClusters() {
		state := regions.ClusterState{Cluster: c.Name, Certificates: &w.clusters[c.Name].state, Stored: w.database.record}
		state.Certificates.IsMissing = len(w.clusters[c.Name].issued) == 0
		if w.database.hasPVCs {
			state.PVCs = []regions.PVCState{{Name: "data-bank-0"}}
		}
		if w.database.running {
			volume := map[string]any{"secret": map[string]any{"secretName": regions.CertificatesName("bank")}}
			if w.database.insecure {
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

func (w *testDeployment) fakeTrustReport(_ context.Context, id regions.ReplicaID) certificates.TrustReport {
	if slices.Contains(w.database.unresponsive, id.Cluster) {
		return certificates.TrustReport{Cluster: id.Cluster, Replica: id.Pod(), Problem: "refused"}
	}
	return certificates.TrustReport{Cluster: id.Cluster, Replica: id.Pod(), Trusted: w.clusters[id.Cluster].trusted}
}

// deleteCAKeys deletes the CA from all clusters, and optionally the certificates too.
func (w *testDeployment) deleteCAKeys(withCertificates bool) {
	for _, c := range w.clusters {
		c.ca = nil
		if withCertificates {
			c.state, c.issued = regions.CertificatesState{}, nil
		}
	}
}

// rotateCA simulates `quorate certs rotate --ca`.
func (w *testDeployment) rotateCA(generation int) {
	w.t.Helper()
	w.baseInput.Rotation = planner.RotateCA
	w.mustIssueAll(generation)
	w.baseInput.Rotation = ""
}

// The CA is restored from another cluster. If all clusters have lost its key, no second CA is created.
func TestLostCAIsRestoredButNeverRecreated(t *testing.T) {
	t.Parallel()
	for _, all := range []bool{false, true} {
		w := newTestDeployment(t)
		w.mustIssueAll(0)
		w.database.running = true
		w.clusters["use1"].ca, w.clusters["usw1"].ca = nil, nil
		if got := w.ClustersMissingCAKey(t.Context()); !slices.Equal(got, []string{"use1", "usw1"}) {
			t.Errorf("the CA is reported missing in %v", got)
		}
		w.mustIssueAll(0)
		if got := w.clustersWithCA(); len(got) != 3 {
			t.Errorf("the CA was restored only in %v", got)
		}
		w.deleteCAKeys(all)
		if err := w.Issue(t.Context(), "use1", 0); err == nil || len(w.clustersWithCA()) > 0 {
			t.Errorf("all objects lost %t: a second CA was created in %v, although replicas trust the first", all, w.clustersWithCA())
		}
		if _, _, err := w.IssueClientCertificate(t.Context(), "shop"); err == nil {
			t.Errorf("all objects lost %t: a client gets a certificate from a CA whose key is lost", all)
		}
	}
}

// The replicas keep trusting the lost CA alongside the new one, even if their certificate Secrets were also deleted. Remaining
// certificates stay in use until all replicas trust both.
func TestRotateCAWithLostKey(t *testing.T) {
	t.Parallel()
	for _, all := range []bool{false, true} {
		w := newTestDeployment(t)
		w.mustIssueAll(0)
		previous := w.clusters["use1"].trusted
		keys := string(w.clusters["use1"].issued[0].Key)
		w.database.running = true
		w.deleteCAKeys(all)
		w.rotateCA(1)
		w.assertMutualTrust()
		for name, c := range w.clusters {
			if !(certificates.MajorityTrust{Trusted: c.trusted}).IncludesAny(previous) {
				t.Errorf("all objects lost %t: %s no longer trusts the lost CA", all, name)
			}
		}
		if kept := string(w.clusters["use1"].issued[0].Key) == keys; kept == all {
			t.Errorf("all objects lost %t: the replicas keep their keys: %t", all, kept)
		}
		for generation := 1; generation <= 3; generation++ {
			w.mustIssueAll(generation)
			w.assertMutualTrust()
			if _, _, err := w.IssueClientCertificate(t.Context(), "shop"); err != nil {
				t.Errorf("all objects lost %t, generation %d: a client gets no certificate: %v", all, generation, err)
			}
		}
		for name, c := range w.clusters {
			if (certificates.MajorityTrust{Trusted: c.trusted}).IncludesAny(previous) {
				t.Errorf("all objects lost %t: %s still trusts the lost CA", all, name)
			}
		}
	}
}

// If the replicas of only one cluster report their CA, the state ConfigMaps decide for the other clusters.
func TestOneClusterCannotDetermineTrustedCA(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	w.mustIssueAll(0)
	previous := w.clusters["use1"].trusted
	w.database.running, w.database.unresponsive = true, []string{"use1", "use2", "usw1"}
	w.deleteCAKeys(true)
	w.baseInput.Rotation = planner.RotateCA
	if err := w.Issue(t.Context(), "use1", 1); err == nil || len(w.clustersWithCA()) > 0 {
		t.Errorf("the CA is replaced in %v based on a single cluster", w.clustersWithCA())
	}
	w.database.record = regions.StateConfigMap{Exists: true, Trust: regions.TrustRecord{Trusted: previous}}
	w.rotateCA(1)
	w.assertMutualTrust()
}

// Confirmation is required only if a stopped database may have had clients with certificates.
func TestNewCARequiresConfirmation(t *testing.T) {
	t.Parallel()
	installed := regions.StateConfigMap{Exists: true, Database: regions.DatabaseRecord{ClusterID: "id"}}
	for name, test := range map[string]struct {
		database         fakeDatabase
		confirmed, fails bool
	}{
		"nothing is installed":                {},
		"an installation was interrupted":     {database: fakeDatabase{hasPVCs: true, record: regions.StateConfigMap{Exists: true}}},
		"replicas reverted to no TLS":         {database: fakeDatabase{running: true, insecure: true, hasPVCs: true, record: installed}},
		"only PVCs remain":                    {database: fakeDatabase{hasPVCs: true}, fails: true},
		"PVCs and the state ConfigMap remain": {database: fakeDatabase{hasPVCs: true, record: installed}, fails: true},
		"only PVCs remain, with override":     {database: fakeDatabase{hasPVCs: true}, confirmed: true},
		"replicas are running, with override": {
			database:  fakeDatabase{running: true, hasPVCs: true, record: installed},
			confirmed: true, fails: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTestDeployment(t)
			w.database, w.baseInput.NewCA = test.database, test.confirmed
			err := w.Issue(t.Context(), "use1", 0)
			if (err != nil) != test.fails || (len(w.clustersWithCA()) == 0) != test.fails {
				t.Errorf("%v, and a CA is stored in %v", err, w.clustersWithCA())
			}
		})
	}
}

func TestUnreachableClusterBlocksOnlyCACreation(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	w.mustIssueAll(0)
	w.clusters["euw1"].unreachable = true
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

func TestUntrustedStoredCAIsRefused(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	w.mustIssueAll(0)
	w.database.running = true
	observed, _ := w.observeClusters(t.Context())
	if in := w.planInputWithCA(observed); planner.CARefusal(in) != nil || in.CA.Retained == "" {
		t.Errorf("the replicas' own CA is refused: %+v", planner.CARefusal(in))
	}
	other, err := certificates.NewCA("bank", w.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	content, err := certificates.CAs{Present: other}.SecretData()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range w.clusters {
		c.ca = content
	}
	if refused := planner.CARefusal(w.planInputWithCA(observed)); refused == nil || refused.Code != "ca-foreign" {
		t.Errorf("a CA that no replica trusts is refused with %+v", refused)
	}
}

func (w *testDeployment) planInput(observed []planner.Observation) planner.Input {
	in := w.baseInput
	in.Topology, in.Profile, in.Observed, in.Now = w.Topology, w.Profile, observed, w.Now()
	return in
}

func (w *testDeployment) planInputWithCA(observed []planner.Observation) planner.Input {
	in := w.PlanInput(observed)
	in.CA = w.FindCA(w.t.Context(), observed)
	return in
}
