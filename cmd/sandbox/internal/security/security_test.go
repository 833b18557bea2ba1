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

type ca struct {
	t           *testing.T
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func newCA(t *testing.T) ca {
	t.Helper()
	c := ca{t: t, certificate: &x509.Certificate{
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

func (c ca) newKey() *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		c.t.Fatal(err)
	}
	return key
}

// issue adds the CA certificate, and a certificate and key for user, to a Secret's data.
func (c ca) issue(data map[string][]byte, file, user string, usages []x509.ExtKeyUsage, names ...string) {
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

func both() []x509.ExtKeyUsage {
	return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
}

// mounted returns the files of a pod that mounts data as a Secret, with the given mode and security context.
func mounted(t *testing.T, data map[string][]byte, mode int32, context *corev1.PodSecurityContext) (Files, error) {
	t.Helper()
	pod := &corev1.Pod{Spec: corev1.PodSpec{
		SecurityContext: context,
		Containers:      []corev1.Container{{Name: "db", VolumeMounts: []corev1.VolumeMount{{Name: "certs", MountPath: "/certs"}}}},
		Volumes: []corev1.Volume{{
			Name: "certs", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "s", DefaultMode: &mode}},
		}},
	}}
	return Mounted(pod, &pod.Spec.Containers[0], "/certs/", func(name string) *corev1.Secret {
		if data == nil {
			return nil
		}
		return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: data}
	})
}

// Like CockroachDB, the simulator rejects wrong file permissions, users, key usages and host names.
func TestNodesAndClients(t *testing.T) {
	t.Parallel()
	group := func(process, files int64) *corev1.PodSecurityContext {
		return &corev1.PodSecurityContext{RunAsGroup: &process, FSGroup: &files}
	}
	for name, test := range map[string]struct {
		change  func(c ca, data map[string][]byte)
		mode    int32
		context *corev1.PodSecurityContext
		host    string
		fails   bool
	}{
		"good":                           {mode: 0o400},
		"readable by the volume's group": {mode: 0o440, context: group(1000, 1000)},
		"readable by another group":      {mode: 0o400, context: group(1000, 2000), fails: true},
		"world-readable":                 {mode: 0o444, fails: true},
		"another host":                   {mode: 0o400, host: "bank-0.euw1.bank.example", fails: true},
		"another CA": {mode: 0o400, fails: true, change: func(c ca, data map[string][]byte) {
			newCA(c.t).issue(data, "client.root", "root", both())
		}},
		"a node of another user": {mode: 0o400, fails: true, change: func(c ca, data map[string][]byte) {
			c.issue(data, "node", "bank", both(), "*.use1.bank.example")
		}},
		"a node certificate without client usage": {mode: 0o400, fails: true, change: func(c ca, data map[string][]byte) {
			c.issue(data, "node", "node", both()[:1], "*.use1.bank.example")
		}},
		"a client of another user": {mode: 0o400, fails: true, change: func(c ca, data map[string][]byte) {
			c.issue(data, "client.root", "shop", both())
		}},
		"no client": {mode: 0o400, fails: true, change: func(_ ca, data map[string][]byte) { delete(data, "client.root.key") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, data := newCA(t), map[string][]byte{}
			c.issue(data, "node", "node", both(), "*.use1.bank.example")
			c.issue(data, "client.root", "root", both()[1:])
			if test.change != nil {
				test.change(c, data)
			}
			files, err := mounted(t, data, test.mode, test.context)
			if err != nil {
				t.Fatal(err)
			}
			host := "bank-0.use1.bank.example"
			if test.host != "" {
				host = test.host
			}
			server, serverErr := files.Node()
			client, clientErr := files.Client("root")
			err = errors.Join(serverErr, clientErr)
			if err == nil {
				err = Meet(client, server, host)
			}
			if (err != nil) != test.fails {
				t.Errorf("handshake returned %v", err)
			}
		})
	}
	if _, err := mounted(t, nil, 0o400, nil); !errors.As(err, new(MissingSecret)) {
		t.Errorf("a Secret that does not exist gives %v", err)
	}
}
