package kube

import (
	"crypto/rand"
	"maps"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// If a run is interrupted between distributing and publishing a certificate, the replicas have the new one.
func TestUnpublishedDistributedCertificateIsDetected(t *testing.T) {
	t.Parallel()
	cluster, namespace := newSandboxNamespace(t)
	scope := Scope{
		Deployment: namespace, Namespace: namespace, Certificates: CertificatesWithKeys,
		CertificatesProvided: true, CertificatesHandedOn: true, CertificatesIssued: []string{"node"},
	}
	given := regions.CertificatesState{Trusted: "ca", Chains: map[string]string{"node": "former"}}
	if err := cluster.PublishCertificates(t.Context(), scope, given); err != nil {
		t.Fatal(err)
	}
	mounted := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Name:        regions.IssuedSecretName(namespace, "node"),
			Annotations: map[string]string{annotationDistributedDigest: chainDigest("new")},
		},
		Data: map[string][]byte{corev1.TLSCertKey: []byte("new"), corev1.TLSPrivateKeyKey: []byte("key")},
	}
	if _, err := cluster.clientset.CoreV1().Secrets(namespace).Create(t.Context(), mounted, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	state, err := cluster.readCertificateState(t.Context(), scope)
	if err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{"node": "new"}; !maps.Equal(state.Chains, want) || state.Unmounted == "" {
		t.Errorf("the replicas have %v, unmounted %q", state.Chains, state.Unmounted)
	}
}

// The mounted Secret must name its issuer, because cert-manager keeps that entry if it manages the Secret again.
func TestDistributedSecretIncludesIssuingCA(t *testing.T) {
	t.Parallel()
	cluster, namespace := newSandboxNamespace(t)
	scope := Scope{Deployment: namespace, Namespace: namespace, CertificatesHandedOn: true, CertificatesIssued: []string{"node"}}
	ca, err := certificates.NewCA("ours", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(certificates.Requirement{File: "node", User: "node", Server: true}, time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	secrets := cluster.clientset.CoreV1().Secrets(namespace)
	for name, caBundle := range map[string]string{
		regions.StagingSecretName(namespace, "node"): "present", regions.IssuedSecretName(namespace, "node"): "former",
	} {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Type: corev1.SecretTypeTLS, Data: map[string][]byte{
			caBundleFile: []byte(caBundle), corev1.TLSCertKey: pair.Certificate, corev1.TLSPrivateKeyKey: pair.Key(),
		}}
		if _, err := secrets.Create(t.Context(), secret, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	given := regions.CertificatesState{Trusted: "ca", Chains: map[string]string{"node": string(pair.Certificate)}}
	if err := cluster.DistributeCertificates(t.Context(), scope, given); err != nil {
		t.Fatal(err)
	}
	mounted, err := secrets.Get(t.Context(), regions.IssuedSecretName(namespace, "node"), metav1.GetOptions{})
	if err != nil || string(mounted.Data[caBundleFile]) != "present" {
		t.Errorf("issued by the %s authority (%v)", mounted.Data[caBundleFile], err)
	}
}
