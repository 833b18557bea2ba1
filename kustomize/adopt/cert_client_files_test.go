package adopt_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/regions"
)

// An etcd with TLS only gets its profile if its container reveals the client certificate files.
func TestClientCertFilesAreDetected(t *testing.T) {
	const (
		urls = "--initial-advertise-peer-urls=https://$HOSTNAME.db:2380 --advertise-client-urls=https://$HOSTNAME.db:2379 " +
			"--listen-peer-urls=https://0.0.0.0:2380 --listen-client-urls=https://0.0.0.0:2379"
		server = "etcd --trusted-ca-file=/s/ca.crt --cert-file /s/tls.crt --key-file=/s/tls.key"
	)
	custom := &regions.TLSFiles{CA: "/c/ca", Cert: "/c/cert", Key: "/c/key"}
	for script, want := range map[string]*regions.TLSFiles{
		server: {CA: "/s/ca.crt", Cert: "/s/tls.crt", Key: "/s/tls.key"},
		"export ETCDCTL_CACERT=/c/ca ETCDCTL_CERT=/c/cert ETCDCTL_KEY=/c/key; " + server:      custom,
		"export ETCD_TRUSTED_CA_FILE=/c/ca ETCD_CERT_FILE=/c/cert ETCD_KEY_FILE=/c/key; etcd": custom,
		strings.ReplaceAll(server, "tls.", "$HOSTNAME."):                                      nil,
		"etcd --auto-tls --peer-auto-tls":                                                     nil,
	} {
		cs := newLiveClusters(t)
		for i := range cs {
			main := firstContainer(t, cs[i].Objects[0])
			delete(main, "args")
			main["command"] = []any{"/bin/sh", "-c", script + " " + urls}
		}
		spec := mustAdopt(t, cs, adopt.Options{Zone: "db.example.com"}).topology.Spec
		assert.DeepEqual(t, spec.TLS.Files, want)
		assert.Equal(t, spec.Profile == "etcd" && spec.TLS.Mode == regions.TLSSecret, want != nil, script)
	}
}
