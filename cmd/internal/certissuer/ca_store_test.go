package certissuer

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"maps"
	"math/big"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

type fakeCertificateStore struct {
	ca     map[string][]byte
	state  regions.CertificatesState
	issued []kube.Certificate
	writes int
	// trusted is the CA bundle that the replicas last received, even if the cluster's copy was deleted since.
	trusted     string
	unreachable bool
}

func (k *fakeCertificateStore) ReadCA(context.Context, string) (map[string][]byte, error) {
	if k.unreachable {
		return nil, &kube.Unreachable{Err: errors.New("no answer")}
	}
	return k.ca, nil
}

func (k *fakeCertificateStore) StoreCA(_ context.Context, _ string, content map[string][]byte) error {
	k.ca, k.writes = content, k.writes+1
	return nil
}

func (k *fakeCertificateStore) PublishedCertificates(context.Context, kube.Scope) (regions.CertificatesState, error) {
	return k.state, nil
}

func (k *fakeCertificateStore) PublishCertificates(context.Context, kube.Scope, regions.CertificatesState) error {
	return nil
}

func (k *fakeCertificateStore) DistributeCertificates(context.Context, kube.Scope, regions.CertificatesState) error {
	return errors.New("not brought")
}

func (k *fakeCertificateStore) DeleteIssuedSecret(context.Context, kube.Scope, string) (string, error) {
	return "", errors.New("not brought")
}

func (k *fakeCertificateStore) UserProvidedCertificates(context.Context, kube.Scope) (*regions.CertificatesState, error) {
	return nil, nil
}

func (k *fakeCertificateStore) StoreCertificates(_ context.Context, _ kube.Scope, generation int, trusted []byte,
	issued []kube.Certificate,
) error {
	k.state = regions.CertificatesState{Trusted: string(trusted), Generation: generation, Chains: map[string]string{}}
	for _, c := range issued {
		k.state.Chains[c.File] = string(c.Chain)
	}
	k.issued, k.writes, k.trusted = issued, k.writes+1, string(trusted)
	return nil
}

func (k *fakeCertificateStore) MountedCertificates(context.Context, kube.Scope) ([]kube.Certificate, error) {
	return k.issued, nil
}

// testDeployment has four clusters in three regions. Three of the clusters store the CA.
type testDeployment struct {
	Issuer
	t         *testing.T
	clusters  map[string]*fakeCertificateStore
	database  fakeDatabase
	baseInput planner.Input
}

func newTestDeployment(t *testing.T) *testDeployment {
	t.Helper()
	topology, problems := load.Parse([]byte(`
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.0
  storage: {size: 10Gi, className: fast}
  dns: {zone: bank.db.example.com, publish: [{serve: {listen: "127.0.0.1:5300"}}]}
  regions:
    - {name: us-east1, clusters: [{name: use1, replicas: 3}, {name: use2, replicas: 1}]}
    - {name: us-west1, clusters: [{name: usw1, replicas: 3}]}
    - {name: europe-west1, clusters: [{name: euw1, replicas: 3}]}
`), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	profile, err := kustomize.ProfileOf(topology)
	if err != nil {
		t.Fatal(err)
	}
	w := &testDeployment{t: t, clusters: map[string]*fakeCertificateStore{}}
	w.Deployment = Deployment{
		Topology: topology, Profile: profile, Now: time.Now, Stores: map[string]CertificateStore{}, Observe: w.observeClusters,
		PlanInput: w.planInput,
		CA:        &SharedCAState{},
	}
	w.queryTrust = w.fakeTrustReport
	for _, c := range topology.OrderedClusters() {
		w.clusters[c.Name] = &fakeCertificateStore{}
		w.Stores[c.Name] = w.clusters[c.Name]
	}
	return w
}

// mustIssueAll issues certificates of a generation in every cluster.
func (w *testDeployment) mustIssueAll(generation int) {
	w.t.Helper()
	for _, cluster := range regions.ClusterNames(w.Topology) {
		if err := w.Issue(w.t.Context(), cluster, generation); err != nil {
			w.t.Fatalf("%s, generation %d: %v", cluster, generation, err)
		}
	}
}

func (w *testDeployment) clustersWithCA() []string {
	var out []string
	for name, c := range w.clusters {
		if len(c.ca) > 0 {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// assertMutualTrust checks that every cluster accepts the certificates of every other.
func (w *testDeployment) assertMutualTrust() {
	w.t.Helper()
	for owner, c := range w.clusters {
		for verifier, other := range w.clusters {
			declared, _ := w.Topology.ClusterByName(owner)
			for _, want := range certificates.RequiredForCluster(w.Topology, declared, w.Profile.Certificates) {
				if reason := (certificates.ClusterFiles{Trusted: other.state.Trusted, Chains: c.state.Chains}).DescribeProblem(want,
					nil, w.Now()); reason != "" {
					w.t.Errorf("%s does not accept %s of %s: it %s", verifier, want.File, owner, reason)
				}
			}
		}
	}
}

func TestSameCAIsStoredInEveryRegion(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	w.mustIssueAll(0)
	w.assertMutualTrust()
	if got := w.clustersWithCA(); !slices.Equal(got, []string{"euw1", "use1", "usw1"}) {
		t.Errorf("the CA is stored in %v", got)
	}

	// Reordering the clusters copies the CA to another cluster, and does not create a second CA.
	region := &w.Topology.Spec.Regions[0]
	slices.Reverse(region.Clusters)
	before := w.clusters["usw1"].ca
	w.mustIssueAll(0)
	w.assertMutualTrust()
	if got := w.clustersWithCA(); len(got) != 4 || !maps.EqualFunc(w.clusters["use2"].ca, before, slices.Equal) {
		t.Errorf("after reordering, the CA is stored in %v", got)
	}
}

func TestIssueRefusesConflictingCAs(t *testing.T) {
	t.Parallel()
	w, other := newTestDeployment(t), newTestDeployment(t)
	w.mustIssueAll(0)
	other.mustIssueAll(0)
	w.clusters["usw1"].ca = other.clusters["usw1"].ca
	if err := w.Issue(t.Context(), "use1", 0); err == nil {
		t.Error("certificates are issued although two clusters store different CAs")
	}
}

// Issuing a client certificate modifies no cluster, and the certificate is valid in all clusters in every phase of a CA rotation. One
// that is issued after the first phase stays valid to the end.
func TestClientCertificatesStayValidDuringCARotation(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	if _, _, err := w.IssueClientCertificate(t.Context(), "shop"); err == nil {
		t.Error("a certificate is issued before a CA exists")
	}
	longLived := map[string]string{}
	for generation := range 5 {
		w.mustIssueAll(generation)
		w.assertMutualTrust()
		writes := w.totalWrites()
		client, trusted, err := w.IssueClientCertificate(t.Context(), "shop")
		if err != nil || w.totalWrites() != writes {
			t.Fatalf("generation %d: %v, and %d writes", generation, err, w.totalWrites()-writes)
		}
		if generation > 0 && generation < 4 {
			longLived["client.shop"] = string(client.Certificate)
		}
		for name, c := range w.clusters {
			files := certificates.ClusterFiles{
				Trusted: c.state.Trusted,
				Chains:  map[string]string{"client.shop": string(client.Certificate)},
			}
			want := certificates.Requirement{File: "client.shop", User: "shop", Client: true}
			if reason := files.DescribeProblem(want, nil, w.Now()); reason != "" {
				t.Errorf("generation %d: in %s a new client's certificate %s", generation, name, reason)
			}
			files.Chains = longLived
			if reason := files.DescribeProblem(want, nil, w.Now()); generation > 0 && reason != "" {
				t.Errorf("generation %d: in %s a client's certificate %s", generation, name, reason)
			}
			served := certificates.ClusterFiles{Trusted: string(trusted), Chains: c.state.Chains}
			if reason := served.DescribeProblem(certificates.Requirement{File: "node", User: "node", Server: true},
				[]string{"bank-0." + name + ".bank.db.example.com"}, w.Now()); reason != "" {
				t.Errorf("generation %d: a client that connects to %s finds that its certificate %s", generation, name, reason)
			}
		}
	}
}

// Certificates expire with their CA, and are not due for renewal if a new one would not last longer. A CA rotation restores mutual trust.
func TestExpiredCA(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	w.mustIssueAll(0)
	states := func() []regions.ClusterState {
		var out []regions.ClusterState
		for name, c := range w.clusters {
			out = append(out, regions.ClusterState{Cluster: name, Certificates: &c.state})
		}
		return out
	}
	expiry := certificates.EarliestCAExpiry(states())
	w.Now = func() time.Time { return expiry.Add(-time.Hour) }
	w.mustIssueAll(0)
	if reason := certificates.ClusterRenewalReason(w.Topology, "use1", &w.clusters["use1"].state, w.Now()); reason != "" {
		t.Errorf("a new certificate is due for renewal: %s", reason)
	}
	w.Now = func() time.Time { return expiry.Add(time.Hour) }
	if w.Issue(t.Context(), "use1", 0) == nil {
		t.Error("an expired CA issues certificates")
	}
	if _, _, err := w.IssueClientCertificate(t.Context(), "shop"); err == nil {
		t.Error("a client gets a certificate from an expired CA")
	}
	for generation := 1; generation <= 3; generation++ {
		w.mustIssueAll(generation)
		w.assertMutualTrust()
	}
}

// A certificate from the current CA would become invalid when the rotation finishes.
func TestNoClientCertificateUntilNewCAIsTrusted(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	w.mustIssueAll(0)
	if err := w.Issue(t.Context(), "use1", 1); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.IssueClientCertificate(t.Context(), "shop"); err == nil {
		t.Error("a client gets a certificate during the rotation")
	}
}

// The clusters can lose their certificate state after a CA rotation.
func TestGenerationIsRecoveredAfterStateLoss(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	for generation := range 4 {
		w.mustIssueAll(generation)
	}
	for _, c := range w.clusters {
		c.state = regions.CertificatesState{}
	}
	w.mustIssueAll(0)
	w.assertMutualTrust()
	if got := w.clusters["use1"].state.Generation; got != 3 {
		t.Errorf("the certificates are of generation %d", got)
	}
}

func (w *testDeployment) totalWrites() (n int) {
	for _, c := range w.clusters {
		n += c.writes
	}
	return n
}

func TestNameConstrainedCAIsRefused(t *testing.T) {
	t.Parallel()
	key, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ours"}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, PermittedDNSDomains: []string{"shop.example.com"},
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	w := newTestDeployment(t)
	w.clusters["use1"].ca = map[string][]byte{
		"tls.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		"tls.key": slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "EC PARAMETERS"}),
			pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private})),
	}
	if err := w.Issue(t.Context(), "use1", 0); err == nil || len(w.clusters["use1"].issued) > 0 {
		t.Errorf("%d certificates were issued by a CA that may not sign them", len(w.clusters["use1"].issued))
	} else if len(w.clustersWithCA()) != 3 {
		t.Errorf("the CA was not read: %v", err)
	}
}

// The user's CA becomes the next CA, and no other CA can replace it during the rotation.
func TestRotationToUserProvidedCA(t *testing.T) {
	t.Parallel()
	w := newTestDeployment(t)
	w.mustIssueAll(0)
	own, err := certificates.NewCA("ours", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	w.CA.Next = own
	for generation := 1; generation <= 3; generation++ {
		w.mustIssueAll(generation)
	}
	for name, c := range w.clusters {
		if c.state.Trusted != string(own.Certificate()) {
			t.Errorf("%s ends up trusting another CA", name)
		}
	}
	w.CA.Next, err = certificates.NewCA("others", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Issue(t.Context(), "use1", 4); err != nil {
		t.Fatal(err)
	}
	if w.CA.Next = own; w.Issue(t.Context(), "usw1", 4) == nil {
		t.Error("a second pending CA replaces the first")
	}
}

func TestSavedCAIsUsedOnlyIfNoClusterHasOne(t *testing.T) {
	t.Parallel()
	saved, err := certificates.NewCA("bank", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, hasCA := range []bool{false, true} {
		w := newTestDeployment(t)
		if hasCA {
			w.mustIssueAll(0)
		}
		w.CA.Saved = saved
		observed, _ := w.observeClusters(t.Context())
		announced := w.FindCA(t.Context(), observed).Supplied
		w.mustIssueAll(0)
		if used := w.clusters["euw1"].trusted == string(saved.Certificate()); used == hasCA || announced != used {
			t.Errorf("a cluster has a CA: %t; the saved one is announced: %t, and used: %t", hasCA, announced, used)
		}
	}
}
