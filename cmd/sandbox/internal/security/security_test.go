package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

type testCA struct {
	t           *testing.T
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func newTestCA(t *testing.T) testCA {
	t.Helper()
	c := testCA{t: t, certificate: &x509.Certificate{
		Subject: pkix.Name{CommonName: "CA"}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign,
	}}
	c.key = c.newKey()
	der, err := x509.CreateCertificate(rand.Reader, c.certificate, c.certificate, c.key.Public(), c.key)
	if err == nil {
		c.certificate, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (c testCA) newKey() *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		c.t.Fatal(err)
	}
	return key
}

// issueCertificate adds the CA certificate, and a certificate and key for user, to a Secret's data.
func (c testCA) issueCertificate(data map[string][]byte, file, user string, usages []x509.ExtKeyUsage, names ...string) {
	c.t.Helper()
	key := c.newKey()
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: pkix.Name{CommonName: user}, DNSNames: names, NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: usages,
	}, c.certificate, key.Public(), c.key)
	if err != nil {
		c.t.Fatal(err)
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		c.t.Fatal(err)
	}
	data["ca.crt"] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.certificate.Raw})
	data[file+".crt"] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	data[file+".key"] = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded})
}

func serverAndClientAuthUsages() []x509.ExtKeyUsage {
	return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
}

// mountSecretInTestPod returns the files of a pod that mounts data as a Secret, with the given mode and security context.
func mountSecretInTestPod(t *testing.T, data map[string][]byte, mode int32, context *corev1.PodSecurityContext) (MountedFiles, error) {
	t.Helper()
	pod := &corev1.Pod{Spec: corev1.PodSpec{
		SecurityContext: context,
		Containers:      []corev1.Container{{Name: "db", VolumeMounts: []corev1.VolumeMount{{Name: "certs", MountPath: "/certs"}}}},
		Volumes: []corev1.Volume{{
			Name: "certs", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "s", DefaultMode: &mode}},
		}},
	}}
	return ReadMountedFiles(pod, &pod.Spec.Containers[0], "/certs/", func(name string) *corev1.Secret {
		if data == nil {
			return nil
		}
		return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: data}
	})
}

// Like CockroachDB, the simulator rejects wrong file permissions, users, key usages and host names.
func TestNodeAndClientCertificateValidation(t *testing.T) {
	t.Parallel()
	group := func(process, files int64) *corev1.PodSecurityContext {
		return &corev1.PodSecurityContext{RunAsGroup: &process, FSGroup: &files}
	}
	for name, test := range map[string]struct {
		change  func(c testCA, data map[string][]byte)
		mode    int32
		context *corev1.PodSecurityContext
		host    string
		wantErr bool
	}{
		"good":                           {mode: 0o400},
		"readable by the volume's group": {mode: 0o440, context: group(1000, 1000)},
		"readable by another group":      {mode: 0o400, context: group(1000, 2000), wantErr: true},
		"world-readable":                 {mode: 0o444, wantErr: true},
		"another host":                   {mode: 0o400, host: "bank-0.euw1.bank.example", wantErr: true},
		"another CA": {mode: 0o400, wantErr: true, change: func(c testCA, data map[string][]byte) {
			newTestCA(c.t).issueCertificate(data, "client.root", "root", serverAndClientAuthUsages())
		}},
		"a node of another user": {mode: 0o400, wantErr: true, change: func(c testCA, data map[string][]byte) {
			c.issueCertificate(data, "node", "bank", serverAndClientAuthUsages(), "*.use1.bank.example")
		}},
		"a node certificate without client usage": {mode: 0o400, wantErr: true, change: func(c testCA, data map[string][]byte) {
			c.issueCertificate(data, "node", "node", serverAndClientAuthUsages()[:1], "*.use1.bank.example")
		}},
		"a client of another user": {mode: 0o400, wantErr: true, change: func(c testCA, data map[string][]byte) {
			c.issueCertificate(data, "client.root", "shop", serverAndClientAuthUsages())
		}},
		"no client": {mode: 0o400, wantErr: true, change: func(_ testCA, data map[string][]byte) { delete(data, "client.root.key") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, data := newTestCA(t), map[string][]byte{}
			c.issueCertificate(data, "node", "node", serverAndClientAuthUsages(), "*.use1.bank.example")
			c.issueCertificate(data, "client.root", "root", serverAndClientAuthUsages()[1:])
			if test.change != nil {
				test.change(c, data)
			}
			files, err := mountSecretInTestPod(t, data, test.mode, test.context)
			if err != nil {
				t.Fatal(err)
			}
			host := "bank-0.use1.bank.example"
			if test.host != "" {
				host = test.host
			}
			server, serverErr := files.NodeTLSConfig()
			client, clientErr := files.ClientTLSConfig("root")
			err = errors.Join(serverErr, clientErr)
			if err == nil {
				err = Handshake(client, server, host)
			}
			if (err != nil) != test.wantErr {
				t.Errorf("handshake returned %v", err)
			}
		})
	}
	if _, err := mountSecretInTestPod(t, nil, 0o400, nil); !errors.As(err, new(MissingSecretError)) {
		t.Errorf("a Secret that does not exist gives %v", err)
	}
}
