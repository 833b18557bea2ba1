//go:build soak

package containers

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// An etcd that was expanded without TLS gets certificates. Its clients keep using the same Service name.
func TestCertificatesAfterSpreading(t *testing.T) {
	s := install(t, "afterwards", published, []int{1, 1, 1})
	id, members := s.identity("eu1")
	s.isAdopted()
	s.getsNames()
	tls := regions.TLS{Mode: regions.TLSBuiltin, Certificates: regions.CertificatesOptional, Services: []string{"etcd", "etcd-client"}}
	s.writeTLS(tls)
	assert.DeepEqual(t, s.refusals(), []string{"certificates-later"})
	s.writeTLS(regions.TLS{Mode: "disabled"})
	s.narrated("apply", "--auto-approve", allowRemoval)

	s.writeTLS(tls)
	s.appliesUnderAClient("certificates come")
	s.ask("eu1", "del", "--prefix", "/quorate/witness/") // the next client starts counting at 1 again

	s.settings.Secure = true
	s.certify = func(dir string) { s.expect(0, "certs", "client", "witness", "--output-dir", dir) }
	tls.Certificates = ""
	s.writeTLS(tls)
	s.appliesUnderAClient("certificates are required")
	if r := s.fleet.kubectl(t, "us1", s.inPod("--command-timeout=3s", "get", "before")...); r.Code == 0 {
		t.Errorf("a client without a certificate was accepted: %s", r.Stdout)
	}
	const in = "/etc/quorate/certificates/"
	s.connection = []string{"--cacert=" + in + "ca.crt", "--cert=" + in + "client.root.crt", "--key=" + in + "client.root.key"}
	s.isTheSame("us1", id, members)
	s.narrated("certs", "check")
}

// The existing etcd has one certificate for clients and another for peers, whose addresses it verifies.
func TestSpreadWithCertificates(t *testing.T) {
	ca, err := certificates.NewCA("theirs", time.Now(), rand.Reader)
	assert.NilError(t, err)
	clients, peers := []string{"etcd-client", "*.etcd"}, []string{"etcd-0.etcd", "etcd-1.etcd", "etcd-2.etcd"}
	f := published
	f.change = func(s *spreading, manifests string) string {
		s.secret(ca, "eu1", "server", clients...)
		s.secret(ca, "eu1", "peer", peers...)
		s.settings.Secure = true
		s.connection = []string{"--cacert=/tls/server/ca.crt", "--cert=/tls/server/tls.crt", "--key=/tls/server/tls.key"}
		return withCertificates(manifests)
	}
	s := install(t, "certified", f, []int{1, 1, 1})
	s.certify = func(dir string) {
		for name, data := range issued(t, ca, "witness") {
			assert.NilError(t, os.WriteFile(filepath.Join(dir, strings.Replace(name, "tls.", "client.witness.", 1)), data, 0o600))
		}
	}
	id, members := s.identity("eu1")
	s.isAdopted()
	s.getsNames()
	assert.DeepEqual(t, s.refusals(), []string{"certificate-names", "secret-missing"})

	for _, cluster := range clusterNames {
		in := "." + cluster + "." + s.zone()
		s.secret(ca, cluster, "server", append(slices.Clone(clients), "*"+in, "127.0.0.1")...)
		if cluster == "eu1" {
			s.secret(ca, cluster, "peer", append(slices.Clone(peers), "etcd-0"+in, "etcd-1"+in, "etcd-2"+in)...)
			continue
		}
		s.secret(ca, cluster, "peer", "etcd-0"+in)
	}
	s.kubectl("eu1", "annotate", "pods", "--all", "example.com/renewed=1") // makes the kubelet refresh the Secrets immediately
	eventually(t, "the members present the new certificates", func() string { return strings.Join(s.refusals(), ", ") })
	s.appliesUnderAClient("spread")
	s.isTheSame("us1", id, members)
	s.outlivesTheFirstRegion()
}

// withCertificates makes the upstream etcd require certificates, from Secrets in cert-manager's format.
func withCertificates(manifests string) string {
	const item = "\n        - "
	flags, mounts, volumes := "", "", ""
	for _, of := range [][2]string{{"--", "server"}, {"--peer-", "peer"}} {
		for _, flag := range []string{"client-cert-auth", "trusted-ca-file=%/ca.crt", "cert-file=%/tls.crt", "key-file=%/tls.key"} {
			flags += item + of[0] + strings.Replace(flag, "%", "/tls/"+of[1], 1)
		}
		mounts += fmt.Sprintf("%s{name: %s, mountPath: /tls/%[2]s}", item, of[1])
		volumes += fmt.Sprintf("{name: %s, secret: {secretName: %[1]s}}, ", of[1])
	}
	return strings.NewReplacer("value: http\n", "value: https\n", " args:", " args:"+flags, " volumeMounts:", " volumeMounts:"+mounts,
		"      containers:", "      volumes: ["+volumes+"]\n      containers:").Replace(manifests)
}

// issued returns the data of a TLS Secret for these DNS names and IP addresses.
func issued(t *testing.T, ca *certificates.CA, names ...string) map[string][]byte {
	t.Helper()
	want := certificates.Wanted{User: "etcd", Server: true, Client: true}
	for _, name := range names {
		if address := net.ParseIP(name); address != nil {
			want.Addresses = append(want.Addresses, address)
		} else {
			want.Names = append(want.Names, name)
		}
	}
	pair, err := ca.Issue(want, time.Now(), rand.Reader)
	assert.NilError(t, err)
	return map[string][]byte{"ca.crt": ca.Certificate(), "tls.crt": pair.Certificate, "tls.key": pair.Key()}
}

// secret creates or updates the Secret, and creates its namespace if necessary.
func (s *spreading) secret(ca *certificates.CA, cluster, name string, names ...string) {
	s.t.Helper()
	core, ctx := s.fleet.clients[cluster].CoreV1(), s.t.Context()
	_, err := core.Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.settings.Name}}, metav1.CreateOptions{})
	assert.Assert(s.t, err == nil || apierrors.IsAlreadyExists(err), err)
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: issued(s.t, ca, names...)}
	if _, err = core.Secrets(s.settings.Name).Create(ctx, secret, metav1.CreateOptions{}); apierrors.IsAlreadyExists(err) {
		_, err = core.Secrets(s.settings.Name).Update(ctx, secret, metav1.UpdateOptions{})
	}
	assert.NilError(s.t, err)
}

func (s *spreading) writeTLS(tls regions.TLS) {
	s.t.Helper()
	text, err := os.ReadFile(s.file())
	assert.NilError(s.t, err)
	var topology map[string]any
	assert.NilError(s.t, yaml.Unmarshal(text, &topology))
	spec, _ := topology["spec"].(map[string]any)
	spec["tls"] = tls
	text, err = yaml.Marshal(topology)
	assert.NilError(s.t, err)
	assert.NilError(s.t, os.WriteFile(s.file(), text, 0o600))
}

// refusals returns the distinct codes, sorted.
func (s *spreading) refusals() []string {
	s.t.Helper()
	r := subprocess.Run(s.t, s.command("plan", "--output", "json", allowRemoval))
	var plan planner.Plan
	assert.NilError(s.t, json.Unmarshal([]byte(r.Stdout), &plan), r.Stderr)
	var codes []string
	for _, refusal := range plan.Refusals {
		s.t.Logf("refused: %s; %s", refusal.Message, refusal.Hint)
		codes = append(codes, refusal.Code)
	}
	return slices.Compact(slices.Sorted(slices.Values(codes)))
}

// appliesUnderAClient applies the plan while a client writes through the Service in eu1.
func (s *spreading) appliesUnderAClient(phase string) {
	s.t.Helper()
	c := s.clientIn("eu1")
	c.begins("nothing happens")
	c.writes(50)
	c.begins(phase)
	s.narrated("apply", "--auto-approve", allowRemoval)
	c.writes(20)
	holds(s.t, s.dismiss(c))
	s.expectEmpty()
}
