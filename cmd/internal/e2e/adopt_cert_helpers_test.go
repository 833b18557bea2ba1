package e2e

import (
	"crypto/rand"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/regions/certificates"
)

// enableTLSReplacer converts the insecure manifests into the vendor's secure variant.
var enableTLSReplacer = strings.NewReplacer(
	"--insecure", "--certs-dir /certs",
	`path: "/health?ready=1", port: http`, `path: "/health?ready=1", port: http, scheme: HTTPS`,
	"        volumeMounts:\n", "        volumeMounts:\n        - {name: certs, mountPath: /certs}\n",
	"      volumes:\n", "      volumes:\n      - {name: certs, secret: {secretName: cockroachdb.node, defaultMode: 256}}\n",
)

// externalCA returns the CA of databases that quorate did not install.
var externalCA = sync.OnceValues(func() (*certificates.CA, error) { return certificates.NewCA("others", time.Now(), rand.Reader) })

// createNodeCertSecret creates the Secret that the vendor's script creates in a cluster.
func (a *adoptedDeployment) createNodeCertSecret(cluster string) {
	a.t.Helper()
	secret := a.newNodeCertSecret(cluster)
	if _, err := a.sandbox.clients[cluster].CoreV1().Secrets(a.namespaces[cluster]).Create(a.t.Context(), secret,
		metav1.CreateOptions{}); err != nil {
		a.t.Fatal(err)
	}
}

// newNodeCertSecret returns a Secret with the node and root key pairs for a cluster. The node certificate also covers extraNames.
func (a *adoptedDeployment) newNodeCertSecret(cluster string, extraNames ...string) *corev1.Secret {
	a.t.Helper()
	ca, err := externalCA()
	if err != nil {
		a.t.Fatal(err)
	}
	service, namespace := a.pool+"."+a.namespaces[cluster], a.namespaces[cluster]
	public := a.pool + "-public"
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "cockroachdb.node"}, Data: map[string][]byte{"ca.crt": ca.Certificate()}}
	for _, want := range []certificates.Requirement{
		{File: "client.root", User: "root", Organization: "Cockroach", Client: true},
		{
			File: "node", User: "node", Organization: "Cockroach", Server: true, Client: true, Addresses: []net.IP{net.IPv4(127, 0, 0, 1)},
			Names: append([]string{
				"localhost", public, public + "." + namespace, public + "." + namespace + ".svc.cluster.local",
				"*." + a.pool, "*." + service, "*." + service + ".svc.cluster.local",
			}, extraNames...),
		},
	} {
		pair, err := ca.Issue(want, time.Now(), rand.Reader)
		if err != nil {
			a.t.Fatal(err)
		}
		secret.Data[want.File+".crt"], secret.Data[want.File+".key"] = pair.Certificate, pair.Key()
	}
	return secret
}

// checkSwitchToCockroachDBProfile restores the root client certificate and adopts the database again. That must replace the generic
// profile without restarting a replica.
func (a *adoptedDeployment) checkSwitchToCockroachDBProfile() {
	a.t.Helper()
	for _, cluster := range clusterNames {
		if _, err := a.sandbox.clients[cluster].CoreV1().Secrets(a.namespaces[cluster]).Update(a.t.Context(), a.newNodeCertSecret(cluster),
			metav1.UpdateOptions{}); err != nil {
			a.t.Fatal(err)
		}
	}
	uids := a.podUIDsByCluster()
	args := slices.Clone(a.adoptArgs)
	a.dir = filepath.Join(a.t.TempDir(), "again")
	args[slices.Index(args, "--output-dir")+1] = a.dir
	a.expectExit(0, append(args, "--auto-approve")...)
	text, err := os.ReadFile(a.topologyPath())
	if err != nil || !strings.Contains(string(text), "profile: cockroachdb\n") {
		a.t.Errorf("the topology does not use the database's profile (%v):\n%s", err, text)
	}
	a.expectEmptyPlan()
	if now := a.podUIDsByCluster(); !maps.Equal(uids, now) {
		a.t.Errorf("pods changed: %v, then %v", uids, now)
	}
}

// expectCertProblemsReported checks that `certs check` reports every replica, because the existing certificates do not cover the names in
// quorate's DNS zone.
func (a *adoptedDeployment) expectCertProblemsReported() {
	a.t.Helper()
	var doc view.CertificateList
	a.runForJSON(&doc, 1, "certs", "check")
	if len(doc.Certificates) != len(clusterNames) {
		a.t.Errorf("certificates were checked: %+v", doc.Certificates)
	}
	for _, c := range doc.Certificates {
		if c.Problem == "" || c.Expires.IsZero() {
			a.t.Errorf("%s has a certificate for an unexpected name: %+v", c.Replica, c)
		}
	}
}
