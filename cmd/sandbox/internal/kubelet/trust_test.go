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

// selfSigned returns a Secret with a node certificate that is also its own CA.
func selfSigned(t *testing.T) *corev1.Secret {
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
func TestWhomNodesKnow(t *testing.T) {
	t.Parallel()
	p := &processes{byID: map[types.UID]*process{}}
	present := map[types.UID]*corev1.Secret{}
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
	reads := func(of *corev1.Pod, again bool) {
		t.Helper()
		files, err := security.Mounted(of, &of.Spec.Containers[0], "/certs", func(name string) *corev1.Secret {
			return p.bring(of, name, present[of.UID], false)
		})
		if err != nil {
			t.Fatal(err)
		}
		p.use(of, files, again)
	}
	strangers := func(want bool, when string) {
		t.Helper()
		if got := p.strangers(database.Replica{PodUID: "a"}, database.Replica{PodUID: "b"}); got != want {
			t.Errorf("%s, the nodes distrust each other: %t", when, got)
		}
	}
	present["a"] = selfSigned(t)
	present["b"] = present["a"]
	reads(pod("a", 0), false)
	reads(pod("b", 0), false)
	strangers(false, "with certificates from one CA")
	present["b"] = selfSigned(t)
	reads(pod("b", 0), true)
	strangers(false, "while their connection lasts")
	reads(pod("a", 1), false)
	strangers(true, "after a restart")
	present["a"] = present["b"]
	reads(pod("a", 1), false)
	strangers(true, "before it reads its new files")
	reads(pod("a", 1), true)
	strangers(false, "once it has read them")
	delete(present, "a")
	reads(pod("a", 2), false)
	strangers(false, "though its Secret was deleted")
}
