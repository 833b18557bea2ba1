package kustomize_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// etcdUserBaseFixture returns a topology with the given spec.tls, and a base whose pods have the named volume.
func etcdUserBaseFixture(t *testing.T, tls, volume string) (*regions.Topology, fstest.MapFS) {
	t.Helper()
	top, problems := load.Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {
  profile: etcd, base: ./base, spread: enabled, membership: dynamic, dns: {zone: db.example.com}, tls: {`+tls+`},
  regions: [{name: r, clusters: [{name: use1, replicas: 3}]}]}}`), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	return top, fstest.MapFS{"kustomization.yaml": textFile("resources: [db.yaml]\n"), "db.yaml": textFile(fmt.Sprintf(`apiVersion: apps/v1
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
func TestOverlayMountsCertificatesInUserBase(t *testing.T) {
	for tls, c := range map[string]struct {
		peers, clients string
		issued         bool
	}{
		"mode: builtin, certificates: optional":                {"http://0.0.0.0:2380", "https://0.0.0.0:2379,http://0.0.0.0:2379", false},
		"mode: builtin":                                        {"https://0.0.0.0:2380", "https://0.0.0.0:2379", false},
		"mode: cert-manager, issuer: {name: a}, services: [s]": {"https://0.0.0.0:2380", "https://0.0.0.0:2379", true},
	} {
		top, base := etcdUserBaseFixture(t, tls, "certificates")
		r, err := kustomize.Render(top, mustProfileOf(t, top), base)
		if err != nil {
			t.Fatal(err)
		}
		objects := buildOverlayObjects(t, r, "use1")
		pods, err := startup.ParsePodTemplate(valueAt(mustFindObject(t, objects, "StatefulSet", "db"), "spec",
			"template").(map[string]any), "", "", "")
		if err != nil {
			t.Fatal(err)
		}
		start, _ := pods.FindInvocation()
		mounts := map[string]string{}
		for _, m := range pods.Spec.Containers[0].VolumeMounts {
			mounts[m.Name] = m.MountPath
		}
		directory := mounts[regions.CertificatesVolume]
		assertEqual(t, "volumes", len(pods.Spec.Volumes), 2)
		assertEqual(t, "the base's mount", mounts["certificates"], "/etc/etcd/certificates")
		assertEqual(t, "peers", start.FlagOrEnvValue("--listen-peer-urls"), c.peers)
		assertEqual(t, "clients", start.FlagOrEnvValue("--listen-client-urls"), c.clients)
		assertEqual(t, "the key", start.FlagOrEnvValue("--peer-key-file"), directory+"/member.key")
		assertEqual(t, "commands", slices.Contains(mustProfileOf(t, top).Client.Argv, "--cacert="+directory+"/ca.crt"), true)
		if c.issued {
			names, _ := valueAt(mustFindObject(t, objects, "Certificate", "quorate-db-member"), "spec", "dnsNames").([]any)
			for _, name := range []any{"s", "s.db.svc", "*.s", "*.s.db.svc.cluster.local"} {
				assertEqual(t, fmt.Sprint(name), slices.Contains(names, name), true)
			}
		}
	}
}

func TestReservedCertificateVolumeNameIsRejected(t *testing.T) {
	for tls, refused := range map[string]bool{"mode: builtin": true, "mode: disabled": false} {
		top, base := etcdUserBaseFixture(t, tls, regions.CertificatesVolume)
		_, err := kustomize.Render(top, mustProfileOf(t, top), base)
		assertEqual(t, tls, err != nil && strings.Contains(err.Error(), regions.CertificatesVolume), refused)
	}
}

func TestCommandsUseConfiguredTLSFiles(t *testing.T) {
	top, _ := etcdUserBaseFixture(t, "mode: secret, files: {ca: /a/root.pem, cert: /b/tls.crt, key: /b/tls.key}", "any")
	assertEqual(t, "arguments", strings.Join(mustProfileOf(t, top).Hooks.ClusterID.Argv[1:4], " "),
		"--cacert=/a/root.pem --cert=/b/tls.crt --key=/b/tls.key")
}

func mustProfileOf(t *testing.T, top *regions.Topology) profiles.Profile {
	t.Helper()
	p, err := kustomize.ProfileOf(top)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
