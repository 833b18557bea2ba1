package e2e

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

const (
	placementPatch = `- {op: add, path: /spec/template/spec/imagePullSecrets, value: [{name: registry}]}
- {op: add, path: /spec/template/spec/tolerations, value: [{key: database, operator: Exists}]}
- {op: add, path: /spec/template/spec/nodeSelector, value: {kubernetes.io/os: linux}}
`
	printedCustomizations = `  components: [./team]
  patches: [{path: "./my patches/placement.yaml", target: {kind: StatefulSet|Deployment}}]
`
	printedPostgres = `  profile: postgres
  profileRevision: 2
  image: quorate.test/postgres-patroni:17
  sidecars: {etcd: {image: quorate.test/etcd:v3.6.16}}
  endpoints: {image: quorate.test/haproxy:3.2}
  evictionWebhook: {image: quorate.test/quorate:1}
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: 300m, memory: 256Mi}, limits: {memory: 1Gi}}
  archive: {secret: store, retentionDays: 7, repository: {type: s3, path: /a, s3-bucket: b, s3-region: c, s3-endpoint: s3.invalid}}
`
	printedEtcd = `  profile: etcd
  image: quorate.test/etcd:v3.6.16
  storage: {size: 10Gi, className: standard}
  resources: {requests: {cpu: 300m, memory: 256Mi}}
`
	printedOwnProfile = `  profile: ../../nats
  base: ../../nats/base
  image: quorate.test/nats:2.15.2-alpine
  identity: enabled
  tls: {mode: builtin}
`
)

// printedFiles are next to every topology. The component includes a sibling, and has a binary file and a file that nothing references.
func printedFiles() map[string]string {
	const component = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
	return map[string]string{
		"my patches/placement.yaml": placementPatch,
		"team/kustomization.yaml": component + "components: [../shared/notes]\n" +
			"configMapGenerator: [{name: extras, files: [logo=data/logo.bin, data/indented.txt]}]\n",
		"team/data/logo.bin":              "\x00\xff\xfe binary",
		"team/data/indented.txt":          "\n\t indented\r\n---\n trailing \n\n",
		"team/unused.env":                 "PASSWORD=never-printed\n",
		"shared/notes/kustomization.yaml": component + "resources: [notes.yaml]\n",
		"shared/notes/notes.yaml":         "{apiVersion: v1, kind: ConfigMap, metadata: {name: notes}, data: {team: shop}}\n",
	}
}

// A real API server accepts every printed manifest, and the objects of the schedules under the restricted Pod Security Standard.
func TestPrintedManifestsAreAccepted(t *testing.T) {
	t.Parallel()
	h := sharedSandbox(t, "gate-on")
	const schedules = "  monitor: {}\n  schedules:\n    renewal: {cron: '@hourly'}\n    drills:\n" +
		"      - {drill: region-loss, name: a-name-of-thirty-characters-00, lose: us-east1, cron: '@yearly'}\n"
	for _, tt := range []struct {
		name, spec, schedules string
		commands              []string
	}{
		{"printed-postgres", printedPostgres, "      - {drill: restore, cron: '@yearly'}\n    backup: {cron: '@yearly'}\n", []string{
			"dns serve --manifests --cluster use1", "rbac --mode apply --cluster use1 --service-account ci:deployer",
			"rbac --mode monitor --cluster use1 --group watchers", "rbac --mode init --user jane",
		}},
		{
			"printed-with-a-name-of-forty-characters0", printedEtcd,
			"    backup: {cron: '@yearly', uploader: {image: quorate.test/rclone:1, command: [rclone], secret: store}}\n", nil,
		},
		{"printed-own-profile", printedOwnProfile, "", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := newPrintedDeployment(t, h, tt.name, tt.spec, schedules+tt.schedules)
			installed := d.expectExit(0, "rbac", "--mode", "schedules", "--cluster", "use1").stdout
			h.kubectl(t, installed, "--context=use1", "apply", "-f", "-")
			t.Cleanup(func() { deleteNamespaces(t, h, "quorate-"+tt.name+"-jobs", "quorate-"+tt.name+"-copy") })
			for _, command := range tt.commands {
				printed := d.expectExit(0, strings.Fields(command)...).stdout
				assert.Assert(t, !strings.Contains(printed, "never-printed"), command)
				assert.Assert(t, !strings.HasPrefix(command, "dns") || strings.Contains(printed, "imagePullSecrets"),
					"the patches are missing")
				h.kubectl(t, printed, "--context=use1", "apply", "--dry-run=server", "-f", "-")
			}
			rendered := t.TempDir()
			d.expectExit(0, "render", "-o", rendered)
			accepted := h.kubectl(t, "", "--context=use1", "apply", "--dry-run=server", "--warnings-as-errors",
				"-l", "app.kubernetes.io/component in (schedule, monitor)", "-k", filepath.Join(rendered, "overlays", "use1"))
			assert.Assert(t, strings.Contains(accepted, "cronjob.batch/quorate-renewal") &&
				strings.Contains(accepted, "apps/quorate-monitor"), accepted)
		})
	}
}

func deleteNamespaces(t *testing.T, h *sandboxHandle, names ...string) {
	args := append([]string{"--kubeconfig", h.kubeconfig, "--context=use1", "delete", "namespace", "--wait=false"}, names...)
	_, _ = exec.Command(kubectlPath(t), args...).Output()
}

// newPrintedDeployment writes a customized topology two directories below the profile directory nats.
func newPrintedDeployment(t *testing.T, h *sandboxHandle, name, spec, schedules string) *testDeployment {
	t.Helper()
	d := newTestDeployment(t, h, name)
	for _, namespace := range []string{name, regions.CASecretName(name)} {
		h.kubectl(t, "", "--context=use1", "create", "namespace", namespace)
		t.Cleanup(func() { deleteNamespaces(t, h, namespace) })
	}
	assert.NilError(t, os.CopyFS(filepath.Join(d.dir, "nats"), os.DirFS("../../../docs/examples/profiles/nats")))
	d.dir = filepath.Join(d.dir, "environments", "production")
	files := printedFiles()
	files["topology.yaml"] = printedTopology(t, h, name, spec) + printedCustomizations + schedules
	for file, text := range files {
		writeFileAndDirs(t, filepath.Join(d.dir, file), []byte(text))
	}
	return d
}

func printedTopology(t *testing.T, h *sandboxHandle, name, spec string) string {
	t.Helper()
	text := "apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: " + name + "}\nspec:\n" + spec + `  locality: {zone: none}
  survive: {failure: region, whileUpdating: none}
  dns:
    zone: printed.example.com
    publish: [{serve: {inCluster: {image: quorate.test/quorate:1, forwarder: quorate.test/coredns:v1.15.0}}}]
  regions:
`
	for i, c := range [][2]string{{"us-east1", "use1"}, {"us-west1", "usw1"}, {"europe-west1", "euw1"}} {
		api, err := h.clients[c[1]].CoreV1().Services("default").Get(t.Context(), "kubernetes", metav1.GetOptions{})
		assert.NilError(t, err)
		address, own := netip.MustParseAddr(api.Spec.ClusterIP).As4(), ""
		address[3] = 14
		if spec == printedOwnProfile {
			own = fmt.Sprintf("pools: {events: 1}, replicaIDBases: {events: %d}", 10*(i+1))
		}
		text += fmt.Sprintf("    - {name: %s, clusters: [{name: %s, %s, dnsServers: [%s], podCIDRs: [127.%d.0.0/16]}]}\n", c[0], c[1],
			cmp.Or(own, "replicas: 1"), netip.AddrFrom4(address), i+1)
	}
	return text
}

func writeFileAndDirs(t *testing.T, file string, data []byte) {
	t.Helper()
	assert.NilError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	assert.NilError(t, os.WriteFile(file, data, 0o600))
}
