package e2e

import (
	"crypto/rand"
	"os"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// Unusable certificates are refused before a replica starts, and renewed ones are loaded without a restart.
func TestBroughtCertificates(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "brought")
	b.write(func(s *settings) {
		s.TLS = "secret"
	})
	b.refusesCertificates("euw1", "use1", "usw1")

	ca, err := certificates.NewCA("ours", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, cluster := range clusterNames {
		b.bringsCertificates(ca, cluster)
	}
	other, err := certificates.NewCA("theirs", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	b.bringsCertificates(other, "use1")
	b.refusesCertificates("euw1", "use1", "usw1") // use1 and the other clusters do not trust each other
	b.bringsCertificates(ca, "use1")
	b.apply()
	b.expectEmpty()
	b.expect(0, "certs", "check")

	for _, cluster := range clusterNames { // replicas would reject each other until the last one has reloaded
		b.bringsCertificates(other, cluster)
	}
	b.refusesCertificates("euw1", "use1", "usw1")
	for _, cluster := range clusterNames {
		b.bringsCertificates(ca, cluster)
	}
	b.apply()
	b.expectEmpty()
	b.sandbox.kubectl(t, "", "--context", "use1", "-n", b.settings.Name, "patch", "secret", regions.CertificatesName(b.settings.Name),
		"--type=json", "-p", `[{"op": "remove", "path": "/data/node.key"}]`)
	b.refusesCertificates("use1")
	b.bringsCertificates(ca, "use1")
	b.apply()

	b.bringsCertificates(ca, "euw1")
	plan := b.plan()
	if len(plan.Steps) != 1 || plan.Steps[0].Cluster != "euw1" || plan.Steps[0].Disruptive() {
		t.Errorf("new certificates for one cluster are planned as %+v", plan.Steps)
	}
	b.apply()
	b.expectEmpty()
	b.expectSettled()
}

// refusesCertificates checks that the plan refuses the certificates of exactly these clusters, which must be sorted.
func (b *bank) refusesCertificates(clusters ...string) {
	b.t.Helper()
	var refused []string
	for _, r := range b.planned(12).Refusals {
		if r.Code != "certificates-unfit" {
			b.t.Errorf("refused with %+v", r)
		}
		refused = append(refused, r.Cluster)
	}
	slices.Sort(refused)
	if refused = slices.Compact(refused); !slices.Equal(refused, clusters) {
		b.t.Errorf("the certificates of %v are refused, want %v", refused, clusters)
	}
}

// bringsCertificates replaces the certificate Secret of a cluster with certificates issued by ca.
func (b *bank) bringsCertificates(ca *certificates.CA, cluster string) {
	b.t.Helper()
	text, err := os.ReadFile(b.file())
	if err != nil {
		b.t.Fatal(err)
	}
	t, problems := regions.Parse(text, b.file())
	if errs := problems.Errors(); len(errs) > 0 {
		b.t.Fatal(errs)
	}
	facts, _ := profiles.Of(t.Spec.Profile)
	c, _ := t.ClusterByName(cluster)
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: regions.CertificatesName(b.settings.Name)}, Data: map[string][]byte{"ca.crt": ca.Certificate()},
	}
	for _, want := range certificates.For(t, c, facts.Certificates) {
		pair, err := ca.Issue(want, time.Now(), rand.Reader)
		if err != nil {
			b.t.Fatal(err)
		}
		secret.Data[want.File+".crt"], secret.Data[want.File+".key"] = pair.Certificate, pair.Key()
	}
	client := b.sandbox.clients[cluster].CoreV1()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: b.settings.Name}}
	if _, err := client.Namespaces().Create(b.t.Context(), namespace, metav1.CreateOptions{}); err != nil &&
		!apierrors.IsAlreadyExists(err) {
		b.t.Fatal(err)
	}
	secrets := client.Secrets(b.settings.Name)
	if err := secrets.Delete(b.t.Context(), secret.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		b.t.Fatal(err)
	}
	if _, err := secrets.Create(b.t.Context(), secret, metav1.CreateOptions{}); err != nil {
		b.t.Fatal(err)
	}
}
