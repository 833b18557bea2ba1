package issuing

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
)

type keptIn struct {
	ca     map[string][]byte
	told   regions.CertificatesState
	issued []kube.Certificate
	writes int
	// trusted is the CA bundle that the replicas last received, even if the cluster's copy was deleted since.
	trusted string
	silent  bool
}

func (k *keptIn) ReadCA(context.Context, string) (map[string][]byte, error) {
	if k.silent {
		return nil, &kube.Unreachable{Err: errors.New("no answer")}
	}
	return k.ca, nil
}

func (k *keptIn) KeepCA(_ context.Context, _ string, content map[string][]byte) error {
	k.ca, k.writes = content, k.writes+1
	return nil
}

func (k *keptIn) ToldCertificates(context.Context, kube.Scope) (regions.CertificatesState, error) {
	return k.told, nil
}

func (k *keptIn) TellCertificates(context.Context, kube.Scope, regions.CertificatesState) error {
	return nil
}

func (k *keptIn) HandOn(context.Context, kube.Scope, regions.CertificatesState) error {
	return errors.New("not brought")
}

func (k *keptIn) EraseIssued(context.Context, kube.Scope, string) (string, error) {
	return "", errors.New("not brought")
}

func (k *keptIn) BroughtCertificates(context.Context, kube.Scope) (*regions.CertificatesState, error) {
	return nil, nil
}

func (k *keptIn) StoreCertificates(_ context.Context, _ kube.Scope, generation int, trusted []byte, issued []kube.Certificate) error {
	k.told = regions.CertificatesState{Trusted: string(trusted), Generation: generation, Chains: map[string]string{}}
	for _, c := range issued {
		k.told.Chains[c.File] = string(c.Chain)
	}
	k.issued, k.writes, k.trusted = issued, k.writes+1, string(trusted)
	return nil
}

func (k *keptIn) PresentCertificates(context.Context, kube.Scope) ([]kube.Certificate, error) {
	return k.issued, nil
}

// world has four clusters in three regions. Three of the clusters store the CA.
type world struct {
	Certificates
	t        *testing.T
	clusters map[string]*keptIn
	database played
	given    planner.Input
}

func certified(t *testing.T) *world {
	t.Helper()
	topology, problems := regions.Parse([]byte(`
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
	w := &world{t: t, clusters: map[string]*keptIn{}}
	w.Deployment = Deployment{
		Topology: topology, Profile: profile, Now: time.Now, Keepers: map[string]Keeper{}, Look: w.observed, Input: w.input,
		Authority: &Authority{},
	}
	w.asks = w.testimony
	for _, c := range topology.OrderedClusters() {
		w.clusters[c.Name] = &keptIn{}
		w.Keepers[c.Name] = w.clusters[c.Name]
	}
	return w
}

// issue issues certificates of a generation in every cluster.
func (w *world) issue(generation int) {
	w.t.Helper()
	for _, cluster := range regions.ClusterNames(w.Topology) {
		if err := w.Issue(w.t.Context(), cluster, generation); err != nil {
			w.t.Fatalf("%s, generation %d: %v", cluster, generation, err)
		}
	}
}

func (w *world) keeping() []string {
	var out []string
	for name, c := range w.clusters {
		if len(c.ca) > 0 {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// trusting checks that every cluster accepts the certificates of every other.
func (w *world) trusting() {
	w.t.Helper()
	for of, c := range w.clusters {
		for by, other := range w.clusters {
			declared, _ := w.Topology.ClusterByName(of)
			for _, want := range certificates.For(w.Topology, declared, w.Profile.Certificates) {
				if why := (certificates.Held{Trusted: other.told.Trusted, Chains: c.told.Chains}).Problem(want, nil, w.Now()); why != "" {
					w.t.Errorf("%s does not accept %s of %s: it %s", by, want.File, of, why)
				}
			}
		}
	}
}

func TestOneAuthorityInEveryRegion(t *testing.T) {
	t.Parallel()
	w := certified(t)
	w.issue(0)
	w.trusting()
	if got := w.keeping(); !slices.Equal(got, []string{"euw1", "use1", "usw1"}) {
		t.Errorf("the CA is stored in %v", got)
	}

	// Reordering the clusters copies the CA to another cluster, and does not create a second CA.
	region := &w.Topology.Spec.Regions[0]
	slices.Reverse(region.Clusters)
	before := w.clusters["usw1"].ca
	w.issue(0)
	w.trusting()
	if got := w.keeping(); len(got) != 4 || !maps.EqualFunc(w.clusters["use2"].ca, before, slices.Equal) {
		t.Errorf("after reordering, the CA is stored in %v", got)
	}
}

func TestForeignAuthority(t *testing.T) {
	t.Parallel()
	w, other := certified(t), certified(t)
	w.issue(0)
	other.issue(0)
	w.clusters["usw1"].ca = other.clusters["usw1"].ca
	if err := w.Issue(t.Context(), "use1", 0); err == nil {
		t.Error("certificates are issued although two clusters store different CAs")
	}
}

// Issuing a client certificate modifies no cluster, and the certificate is valid in all clusters in every phase of a CA rotation. One
// that is issued after the first phase stays valid to the end.
func TestIssueClient(t *testing.T) {
	t.Parallel()
	w := certified(t)
	if _, _, err := w.IssueClient(t.Context(), "shop"); err == nil {
		t.Error("a certificate is issued before a CA exists")
	}
	lasting := map[string]string{}
	for generation := range 5 {
		w.issue(generation)
		w.trusting()
		writes := w.writes()
		client, trusted, err := w.IssueClient(t.Context(), "shop")
		if err != nil || w.writes() != writes {
			t.Fatalf("generation %d: %v, and %d writes", generation, err, w.writes()-writes)
		}
		if generation > 0 && generation < 4 {
			lasting["client.shop"] = string(client.Certificate)
		}
		for name, c := range w.clusters {
			files := certificates.Held{Trusted: c.told.Trusted, Chains: map[string]string{"client.shop": string(client.Certificate)}}
			want := certificates.Wanted{File: "client.shop", User: "shop", Client: true}
			if why := files.Problem(want, nil, w.Now()); why != "" {
				t.Errorf("generation %d: in %s a new client's certificate %s", generation, name, why)
			}
			files.Chains = lasting
			if why := files.Problem(want, nil, w.Now()); generation > 0 && why != "" {
				t.Errorf("generation %d: in %s a client's certificate %s", generation, name, why)
			}
			shown := certificates.Held{Trusted: string(trusted), Chains: c.told.Chains}
			if why := shown.Problem(certificates.Wanted{File: "node", User: "node", Server: true},
				[]string{"bank-0." + name + ".bank.db.example.com"}, w.Now()); why != "" {
				t.Errorf("generation %d: a client that connects to %s finds that its certificate %s", generation, name, why)
			}
		}
	}
}

// Certificates expire with their CA, and are not due for renewal if a new one would not last longer. A CA rotation restores mutual trust.
func TestEndedAuthority(t *testing.T) {
	t.Parallel()
	w := certified(t)
	w.issue(0)
	states := func() []regions.ClusterState {
		var out []regions.ClusterState
		for name, c := range w.clusters {
			out = append(out, regions.ClusterState{Cluster: name, Certificates: &c.told})
		}
		return out
	}
	ends := certificates.AuthorityEnds(states())
	w.Now = func() time.Time { return ends.Add(-time.Hour) }
	w.issue(0)
	if why := certificates.DueIn(w.Topology, "use1", &w.clusters["use1"].told, w.Now()); why != "" {
		t.Errorf("a new certificate is due for renewal: %s", why)
	}
	w.Now = func() time.Time { return ends.Add(time.Hour) }
	if w.Issue(t.Context(), "use1", 0) == nil {
		t.Error("an expired CA issues certificates")
	}
	if _, _, err := w.IssueClient(t.Context(), "shop"); err == nil {
		t.Error("a client gets a certificate from an expired CA")
	}
	for generation := 1; generation <= 3; generation++ {
		w.issue(generation)
		w.trusting()
	}
}

// A certificate from the current CA would become invalid when the rotation finishes.
func TestLastingClients(t *testing.T) {
	t.Parallel()
	w := certified(t)
	w.issue(0)
	if err := w.Issue(t.Context(), "use1", 1); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.IssueClient(t.Context(), "shop"); err == nil {
		t.Error("a client gets a certificate during the rotation")
	}
}

// The clusters can lose their certificate state after a CA rotation.
func TestForgottenCertificates(t *testing.T) {
	t.Parallel()
	w := certified(t)
	for generation := range 4 {
		w.issue(generation)
	}
	for _, c := range w.clusters {
		c.told = regions.CertificatesState{}
	}
	w.issue(0)
	w.trusting()
	if got := w.clusters["use1"].told.Generation; got != 3 {
		t.Errorf("the certificates are of generation %d", got)
	}
}

func (w *world) writes() (n int) {
	for _, c := range w.clusters {
		n += c.writes
	}
	return n
}

func TestLimitedAuthority(t *testing.T) {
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
	w := certified(t)
	w.clusters["use1"].ca = map[string][]byte{
		"tls.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		"tls.key": slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "EC PARAMETERS"}),
			pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private})),
	}
	if err := w.Issue(t.Context(), "use1", 0); err == nil || len(w.clusters["use1"].issued) > 0 {
		t.Errorf("%d certificates were issued by a CA that may not sign them", len(w.clusters["use1"].issued))
	} else if len(w.keeping()) != 3 {
		t.Errorf("the CA was not read: %v", err)
	}
}

// The user's CA becomes the next CA, and no other CA can replace it during the rotation.
func TestBroughtAuthority(t *testing.T) {
	t.Parallel()
	w := certified(t)
	w.issue(0)
	own, err := certificates.NewCA("ours", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	w.Authority.Next = own
	for generation := 1; generation <= 3; generation++ {
		w.issue(generation)
	}
	for name, c := range w.clusters {
		if c.told.Trusted != string(own.Certificate()) {
			t.Errorf("%s ends up trusting another CA", name)
		}
	}
	w.Authority.Next, err = certificates.NewCA("others", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Issue(t.Context(), "use1", 4); err != nil {
		t.Fatal(err)
	}
	if w.Authority.Next = own; w.Issue(t.Context(), "usw1", 4) == nil {
		t.Error("a second pending CA replaces the first")
	}
}
