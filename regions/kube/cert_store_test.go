package kube

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

func TestMissingOrForeignCertificateSecretIsDetected(t *testing.T) {
	t.Parallel()
	cluster, namespace := newSandboxNamespace(t)
	scope := Scope{Deployment: namespace, Namespace: namespace, Certificates: CertificatesMounted}
	secrets, name := cluster.clientset.CoreV1().Secrets(namespace), regions.CertificatesName(namespace)
	expect := func(when string, mounted, foreign bool) {
		t.Helper()
		state, err := cluster.readCertificateState(t.Context(), scope)
		if err != nil || (state.Unmounted == "") != mounted || state.OfOthers != foreign {
			t.Errorf("%s: %v, unmounted %q, of others %v", when, err, state.Unmounted, state.OfOthers)
		}
	}
	expect("before the first certificates", false, false)
	if err := cluster.StoreCertificates(t.Context(), scope, 0, []byte("ca"),
		[]Certificate{{File: "node", Chain: []byte("chain"), Key: []byte("key")}}); err != nil {
		t.Fatal(err)
	}
	expect("as quorate stored them", true, false)
	if err := secrets.Delete(t.Context(), name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	expect("without the Secret", false, false)
	others := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: map[string][]byte{"node.crt": []byte("another")}}
	if _, err := secrets.Create(t.Context(), others, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	expect("with an externally created Secret", false, true)
}
