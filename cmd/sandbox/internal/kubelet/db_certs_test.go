package kubelet

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/security"
)

// newSelfSignedNodeSecret returns a Secret with a node certificate that is also its own CA.
func newSelfSignedNodeSecret(t *testing.T) *corev1.Secret {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "node"}, NotAfter: time.Now().Add(time.Hour), IsCA: true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return &corev1.Secret{Data: map[string][]byte{
		"ca.crt": certificate, "node.crt": certificate, "node.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
	}}
}

// A node uses the certificates that it has loaded, keeps its established connections, and keeps the files of a deleted Secret.
func TestNodeTrustAcrossCertificateRotation(t *testing.T) {
	t.Parallel()
	p := &databaseProcesses{byPodUID: map[types.UID]*databaseProcess{}}
	secrets := map[types.UID]*corev1.Secret{}
	pod := func(uid types.UID, restarts int32) *corev1.Pod {
		mode := int32(0o400)
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{UID: uid},
			Spec: corev1.PodSpec{
				Containers: []corev1.Container{{VolumeMounts: []corev1.VolumeMount{{Name: "certs", MountPath: "/certs"}}}},
				Volumes: []corev1.Volume{{
					Name: "certs", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
						SecretName:  "s",
						DefaultMode: &mode,
					}},
				}},
			},
			Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
				RestartCount: restarts, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
			}}},
		}
	}
	loadCerts := func(target *corev1.Pod, reload bool) {
		t.Helper()
		files, err := security.ReadMountedFiles(target, &target.Spec.Containers[0], "/certs", func(name string) *corev1.Secret {
			return p.mountSecret(target, name, secrets[target.UID], false)
		})
		if err != nil {
			t.Fatal(err)
		}
		p.loadCertificates(target, files, reload)
	}
	assertTLSFails := func(want bool, when string) {
		t.Helper()
		if got := p.failsMutualTLS(database.Replica{PodUID: "a"}, database.Replica{PodUID: "b"}); got != want {
			t.Errorf("%s, the nodes distrust each other: %t", when, got)
		}
	}
	secrets["a"] = newSelfSignedNodeSecret(t)
	secrets["b"] = secrets["a"]
	loadCerts(pod("a", 0), false)
	loadCerts(pod("b", 0), false)
	assertTLSFails(false, "with certificates from one CA")
	secrets["b"] = newSelfSignedNodeSecret(t)
	loadCerts(pod("b", 0), true)
	assertTLSFails(false, "while their connection lasts")
	loadCerts(pod("a", 1), false)
	assertTLSFails(true, "after a restart")
	secrets["a"] = secrets["b"]
	loadCerts(pod("a", 1), false)
	assertTLSFails(true, "before it reads its new files")
	loadCerts(pod("a", 1), true)
	assertTLSFails(false, "once it has read them")
	delete(secrets, "a")
	loadCerts(pod("a", 2), false)
	assertTLSFails(false, "though its Secret was deleted")
}
