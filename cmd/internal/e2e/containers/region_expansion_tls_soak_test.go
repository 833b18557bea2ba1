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
func TestEnableTLSAfterRegionExpansion(t *testing.T) {
	s := installInOneCluster(t, "afterwards", upstreamEtcdVariant, []int{1, 1, 1})
	id, members := s.clusterIDAndPeerURLs("eu1")
	s.adoptAndStartDNSServer()
	s.addStubDomains()
	tls := regions.TLS{Mode: regions.TLSBuiltin, Certificates: regions.CertificatesOptional, Services: []string{"etcd", "etcd-client"}}
	s.setTopologyTLS(tls)
	assert.DeepEqual(t, s.planRefusalCodes(), []string{"certificates-later"})
	s.setTopologyTLS(regions.TLS{Mode: "disabled"})
	s.mustRunAndLog("apply", "--auto-approve", allowRemovalFlag)

	s.setTopologyTLS(tls)
	s.applyUnderLoad("certificates come")
	s.mustRunEtcdctl("eu1", "del", "--prefix", "/quorate/witness/") // the next client starts counting at 1 again

	s.settings.Secure = true
	s.writeClientCerts = func(dir string) { s.expectExit(0, "certs", "client", "witness", "--output-dir", dir) }
	tls.Certificates = ""
	s.setTopologyTLS(tls)
	s.applyUnderLoad("certificates are required")
	if r := s.sandbox.kubectl(t, "us1", s.etcdctlExecArgs("--command-timeout=3s", "get", "before")...); r.Code == 0 {
		t.Errorf("a client without a certificate was accepted: %s", r.Stdout)
	}
	const certDir = "/etc/quorate/certificates/"
	s.etcdctlTLSFlags = []string{
		"--cacert=" + certDir + "ca.crt", "--cert=" + certDir + "client.root.crt",
		"--key=" + certDir + "client.root.key",
	}
	s.expectSameDatabase("us1", id, members)
	s.mustRunAndLog("certs", "check")
}

// The existing etcd has one certificate for clients and another for peers, whose addresses it verifies.
func TestRegionExpansionWithTLS(t *testing.T) {
	ca, err := certificates.NewCA("theirs", time.Now(), rand.Reader)
	assert.NilError(t, err)
	clients, peers := []string{"etcd-client", "*.etcd"}, []string{"etcd-0.etcd", "etcd-1.etcd", "etcd-2.etcd"}
	f := upstreamEtcdVariant
	f.editManifests = func(s *expansionScenario, manifests string) string {
		s.writeTLSSecret(ca, "eu1", "server", clients...)
		s.writeTLSSecret(ca, "eu1", "peer", peers...)
		s.settings.Secure = true
		s.etcdctlTLSFlags = []string{"--cacert=/tls/server/ca.crt", "--cert=/tls/server/tls.crt", "--key=/tls/server/tls.key"}
		return enableTLSInManifests(manifests)
	}
	s := installInOneCluster(t, "certified", f, []int{1, 1, 1})
	s.writeClientCerts = func(dir string) {
		for name, data := range issueTLSSecretData(t, ca, "witness") {
			assert.NilError(t, os.WriteFile(filepath.Join(dir, strings.Replace(name, "tls.", "client.witness.", 1)), data, 0o600))
		}
	}
	id, members := s.clusterIDAndPeerURLs("eu1")
	s.adoptAndStartDNSServer()
	s.addStubDomains()
	assert.DeepEqual(t, s.planRefusalCodes(), []string{"certificate-names", "secret-missing"})

	for _, cluster := range clusterNames {
		suffix := "." + cluster + "." + s.dnsZone()
		s.writeTLSSecret(ca, cluster, "server", append(slices.Clone(clients), "*"+suffix, "127.0.0.1")...)
		if cluster == "eu1" {
			s.writeTLSSecret(ca, cluster, "peer", append(slices.Clone(peers), "etcd-0"+suffix, "etcd-1"+suffix, "etcd-2"+suffix)...)
			continue
		}
		s.writeTLSSecret(ca, cluster, "peer", "etcd-0"+suffix)
	}
	s.kubectl("eu1", "annotate", "pods", "--all", "example.com/renewed=1") // makes the kubelet refresh the Secrets immediately
	eventually(t, "the members present the new certificates", func() string { return strings.Join(s.planRefusalCodes(), ", ") })
	s.applyUnderLoad("spread")
	s.expectSameDatabase("us1", id, members)
	s.checkSurvivesLossOfFirstRegion()
}

// enableTLSInManifests makes the upstream etcd require certificates, from Secrets in cert-manager's format.
func enableTLSInManifests(manifests string) string {
	const item = "\n        - "
	flags, mounts, volumes := "", "", ""
	for _, kind := range [][2]string{{"--", "server"}, {"--peer-", "peer"}} {
		for _, flag := range []string{"client-cert-auth", "trusted-ca-file=%/ca.crt", "cert-file=%/tls.crt", "key-file=%/tls.key"} {
			flags += item + kind[0] + strings.Replace(flag, "%", "/tls/"+kind[1], 1)
		}
		mounts += fmt.Sprintf("%s{name: %s, mountPath: /tls/%[2]s}", item, kind[1])
		volumes += fmt.Sprintf("{name: %s, secret: {secretName: %[1]s}}, ", kind[1])
	}
	return strings.NewReplacer("value: http\n", "value: https\n", " args:", " args:"+flags, " volumeMounts:", " volumeMounts:"+mounts,
		"      containers:", "      volumes: ["+volumes+"]\n      containers:").Replace(manifests)
}

// issueTLSSecretData returns the data of a TLS Secret for these DNS names and IP addresses.
func issueTLSSecretData(t *testing.T, ca *certificates.CA, names ...string) map[string][]byte {
	t.Helper()
	want := certificates.Requirement{User: "etcd", Server: true, Client: true}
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

// writeTLSSecret creates or updates the Secret, and creates its namespace if necessary.
func (s *expansionScenario) writeTLSSecret(ca *certificates.CA, cluster, name string, names ...string) {
	s.t.Helper()
	core, ctx := s.sandbox.clients[cluster].CoreV1(), s.t.Context()
	_, err := core.Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.settings.Name}}, metav1.CreateOptions{})
	assert.Assert(s.t, err == nil || apierrors.IsAlreadyExists(err), err)
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: issueTLSSecretData(s.t, ca, names...)}
	if _, err = core.Secrets(s.settings.Name).Create(ctx, secret, metav1.CreateOptions{}); apierrors.IsAlreadyExists(err) {
		_, err = core.Secrets(s.settings.Name).Update(ctx, secret, metav1.UpdateOptions{})
	}
	assert.NilError(s.t, err)
}

func (s *expansionScenario) setTopologyTLS(tls regions.TLS) {
	s.t.Helper()
	text, err := os.ReadFile(s.topologyPath())
	assert.NilError(s.t, err)
	var topology map[string]any
	assert.NilError(s.t, yaml.Unmarshal(text, &topology))
	spec, _ := topology["spec"].(map[string]any)
	spec["tls"] = tls
	text, err = yaml.Marshal(topology)
	assert.NilError(s.t, err)
	assert.NilError(s.t, os.WriteFile(s.topologyPath(), text, 0o600))
}

// planRefusalCodes returns the distinct codes, sorted.
func (s *expansionScenario) planRefusalCodes() []string {
	s.t.Helper()
	r := subprocess.Run(s.t, s.quorateCommand("plan", "--output", "json", allowRemovalFlag))
	var plan planner.Plan
	assert.NilError(s.t, json.Unmarshal([]byte(r.Stdout), &plan), r.Stderr)
	var codes []string
	for _, refusal := range plan.Refusals {
		s.t.Logf("refused: %s; %s", refusal.Message, refusal.Hint)
		codes = append(codes, refusal.Code)
	}
	return slices.Compact(slices.Sorted(slices.Values(codes)))
}

// applyUnderLoad applies the plan while a client writes through the Service in eu1.
func (s *expansionScenario) applyUnderLoad(phase string) {
	s.t.Helper()
	c := s.startWorkloadPod("eu1")
	c.beginPhase("nothing happens")
	c.waitForWrites(50)
	c.beginPhase(phase)
	s.mustRunAndLog("apply", "--auto-approve", allowRemovalFlag)
	c.waitForWrites(20)
	assertNoWriteLossOrStall(s.t, s.stopWorkloadPod(c))
	s.expectEmptyPlan()
}
