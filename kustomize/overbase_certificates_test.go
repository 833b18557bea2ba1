package kustomize_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// ownEtcd returns a topology with the given spec.tls, and a base whose pods have the named volume.
func ownEtcd(t *testing.T, tls, volume string) (*regions.Topology, fstest.MapFS) {
	t.Helper()
	top, problems := regions.Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {
  profile: etcd, base: ./base, spread: enabled, membership: dynamic, dns: {zone: db.example.com}, tls: {`+tls+`},
  regions: [{name: r, clusters: [{name: use1, replicas: 3}]}]}}`), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	return top, fstest.MapFS{"kustomization.yaml": plain("resources: [db.yaml]\n"), "db.yaml": plain(fmt.Sprintf(`apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  template:
    spec:
      volumes: [{name: %s, emptyDir: {}}]
      containers: [{name: db, command: [etcd], volumeMounts: [{name: %[1]s, mountPath: /etc/etcd/certificates}]}]
`, volume))}
}

// The base's volumes are kept, and the environment variables and profile commands point to the new mount.
func TestCertificatesOverABase(t *testing.T) {
	for tls, c := range map[string]struct {
		peers, clients string
		issued         bool
	}{
		"mode: builtin, certificates: optional":                {"http://0.0.0.0:2380", "https://0.0.0.0:2379,http://0.0.0.0:2379", false},
		"mode: builtin":                                        {"https://0.0.0.0:2380", "https://0.0.0.0:2379", false},
		"mode: cert-manager, issuer: {name: a}, services: [s]": {"https://0.0.0.0:2380", "https://0.0.0.0:2379", true},
	} {
		top, base := ownEtcd(t, tls, "certificates")
		r, err := kustomize.Render(top, connected(t, top), base)
		if err != nil {
			t.Fatal(err)
		}
		objects := objectsOf(t, r, "use1")
		pods, err := startup.Of(at(object(t, objects, "StatefulSet", "db"), "spec", "template").(map[string]any), "", "", "")
		if err != nil {
			t.Fatal(err)
		}
		start, _ := pods.Start()
		mounts := map[string]string{}
		for _, m := range pods.Spec.Containers[0].VolumeMounts {
			mounts[m.Name] = m.MountPath
		}
		directory := mounts[regions.CertificatesVolume]
		want(t, "volumes", len(pods.Spec.Volumes), 2)
		want(t, "the base's mount", mounts["certificates"], "/etc/etcd/certificates")
		want(t, "peers", start.Given("--listen-peer-urls"), c.peers)
		want(t, "clients", start.Given("--listen-client-urls"), c.clients)
		want(t, "the key", start.Given("--peer-key-file"), directory+"/member.key")
		want(t, "commands", slices.Contains(connected(t, top).Client.Argv, "--cacert="+directory+"/ca.crt"), true)
		if c.issued {
			names, _ := at(object(t, objects, "Certificate", "quorate-db-member"), "spec", "dnsNames").([]any)
			for _, name := range []any{"s", "s.db.svc", "*.s", "*.s.db.svc.cluster.local"} {
				want(t, fmt.Sprint(name), slices.Contains(names, name), true)
			}
		}
	}
}

func TestAVolumeWithTheNameOfTheCertificates(t *testing.T) {
	for tls, refused := range map[string]bool{"mode: builtin": true, "mode: disabled": false} {
		top, base := ownEtcd(t, tls, regions.CertificatesVolume)
		_, err := kustomize.Render(top, connected(t, top), base)
		want(t, tls, err != nil && strings.Contains(err.Error(), regions.CertificatesVolume), refused)
	}
}

func TestCommandsUseTheFilesOfTheTopology(t *testing.T) {
	top, _ := ownEtcd(t, "mode: secret, files: {ca: /a/root.pem, cert: /b/tls.crt, key: /b/tls.key}", "any")
	want(t, "arguments", strings.Join(connected(t, top).Hooks.ClusterID.Argv[1:4], " "),
		"--cacert=/a/root.pem --cert=/b/tls.crt --key=/b/tls.key")
}

func connected(t *testing.T, top *regions.Topology) kustomize.Profile {
	t.Helper()
	p, err := kustomize.ProfileOf(top)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
