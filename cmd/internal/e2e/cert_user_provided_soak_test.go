//go:build soak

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

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/load"
)

// Unusable certificates are refused before a replica starts, and renewed ones are loaded without a restart.
func TestUserProvidedCertificates(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "brought")
	d.writeTopology(func(s *topologySettings) {
		s.TLS = "secret"
	})
	d.expectCertificatesRefused("euw1", "use1", "usw1")

	ca, err := certificates.NewCA("ours", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, cluster := range clusterNames {
		d.provideCertificates(ca, cluster)
	}
	other, err := certificates.NewCA("theirs", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	d.provideCertificates(other, "use1")
	d.expectCertificatesRefused("euw1", "use1", "usw1") // use1 and the other clusters do not trust each other
	d.provideCertificates(ca, "use1")
	d.mustApply()
	d.expectEmptyPlan()
	d.expectExit(0, "certs", "check")

	for _, cluster := range clusterNames { // replicas would reject each other until the last one has reloaded
		d.provideCertificates(other, cluster)
	}
	d.expectCertificatesRefused("euw1", "use1", "usw1")
	for _, cluster := range clusterNames {
		d.provideCertificates(ca, cluster)
	}
	d.mustApply()
	d.expectEmptyPlan()
	d.sandbox.kubectl(t, "", "--context", "use1", "-n", d.settings.Name, "patch", "secret", regions.CertificatesName(d.settings.Name),
		"--type=json", "-p", `[{"op": "remove", "path": "/data/node.key"}]`)
	d.expectCertificatesRefused("use1")
	d.provideCertificates(ca, "use1")
	d.mustApply()

	d.provideCertificates(ca, "euw1")
	plan := d.mustPlan()
	if len(plan.Steps) != 1 || plan.Steps[0].Cluster != "euw1" || plan.Steps[0].Disruptive() {
		t.Errorf("new certificates for one cluster are planned as %+v", plan.Steps)
	}
	d.mustApply()
	d.expectEmptyPlan()
	d.expectSteadyState()
}

// expectCertificatesRefused checks that the plan refuses the certificates of exactly these clusters, which must be sorted.
func (d *testDeployment) expectCertificatesRefused(clusters ...string) {
	d.t.Helper()
	var refused []string
	for _, r := range d.planWithExitCode(12).Refusals {
		if r.Code != "certificates-unfit" {
			d.t.Errorf("refused with %+v", r)
		}
		refused = append(refused, r.Cluster)
	}
	slices.Sort(refused)
	if refused = slices.Compact(refused); !slices.Equal(refused, clusters) {
		d.t.Errorf("the certificates of %v are refused, want %v", refused, clusters)
	}
}

// provideCertificates replaces the certificate Secret of a cluster with certificates issued by ca.
func (d *testDeployment) provideCertificates(ca *certificates.CA, cluster string) {
	d.t.Helper()
	text, err := os.ReadFile(d.topologyPath())
	if err != nil {
		d.t.Fatal(err)
	}
	t, problems := load.Parse(text, d.topologyPath())
	if errs := problems.Errors(); len(errs) > 0 {
		d.t.Fatal(errs)
	}
	facts, _ := profiles.Of(t.Spec.Profile)
	c, _ := t.ClusterByName(cluster)
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: regions.CertificatesName(d.settings.Name)}, Data: map[string][]byte{"ca.crt": ca.Certificate()},
	}
	for _, want := range certificates.RequiredForCluster(t, c, facts.Certificates) {
		pair, err := ca.Issue(want, time.Now(), rand.Reader)
		if err != nil {
			d.t.Fatal(err)
		}
		secret.Data[want.File+".crt"], secret.Data[want.File+".key"] = pair.Certificate, pair.Key()
	}
	client := d.sandbox.clients[cluster].CoreV1()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: d.settings.Name}}
	if _, err := client.Namespaces().Create(d.t.Context(), namespace, metav1.CreateOptions{}); err != nil &&
		!apierrors.IsAlreadyExists(err) {
		d.t.Fatal(err)
	}
	secrets := client.Secrets(d.settings.Name)
	if err := secrets.Delete(d.t.Context(), secret.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		d.t.Fatal(err)
	}
	if _, err := secrets.Create(d.t.Context(), secret, metav1.CreateOptions{}); err != nil {
		d.t.Fatal(err)
	}
}
