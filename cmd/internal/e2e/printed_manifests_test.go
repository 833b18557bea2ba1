package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/lists"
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
		"uploader.yaml":                   "containers: [{image: quorate.test/rclone:1}]\n",
	}
}

// Every printed manifest is applied client-side to a real API server. The commands of every Job then run against the clusters, with only
// the files that the kubelet would mount, and must end as they do next to the topology.
func TestPrintedManifestsRun(t *testing.T) {
	t.Parallel()
	h := sharedSandbox(t, "gate-on")
	const schedule = " --cron @yearly --image quorate.test/quorate:1"
	const certs, drill, backup = "certs schedule" + schedule, "drill schedule region-loss --lose us-east1" + schedule, "backup schedule" +
		schedule
	for _, tt := range []struct {
		name, spec string // without spec, the deployment is installed
		commands   []string
	}{
		{"printed-installed", "", []string{certs}},
		{"printed-postgres", printedPostgres, []string{
			certs, drill, backup, "dns serve --manifests --cluster use1", "rbac --mode apply --cluster use1 --service-account ci:deployer",
			"rbac --mode monitor --cluster use1 --group watchers", "rbac --mode init --user jane",
		}},
		{"printed-with-a-name-of-forty-characters0", printedEtcd, []string{certs, drill, backup + " --uploader uploader.yaml"}},
		{"printed-own-profile", printedOwnProfile, []string{certs, drill}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := newPrintedDeployment(t, h, tt.name, tt.spec)
			for i, command := range tt.commands {
				args, namespace := strings.Fields(command), fmt.Sprintf("%s-jobs-%d", tt.name, i)
				isSchedule := args[1] == "schedule"
				if isSchedule {
					args = append(args, "--namespace", namespace)
				}
				if at := slices.Index(args, "uploader.yaml"); at >= 0 {
					args[at] = filepath.Join(d.dir, args[at])
				}
				printed := d.expectExit(0, args...).stdout
				assert.Assert(t, !strings.Contains(printed, "never-printed"), command)
				apply := []string{"--context=use1", "apply", "-f", "-"}
				if args[0] == "backup" {
					apply = append(apply, "-l", "quorate.dev/backup-cluster=use1")
				}
				if !isSchedule {
					h.kubectl(t, printed, append(apply, "--dry-run=server")...)
					assert.Assert(t, args[0] != "dns" || strings.Contains(printed, "imagePullSecrets"), "the patches are missing")
					continue
				}
				h.kubectl(t, printed, apply...)
				t.Cleanup(func() { _, _ = exec.Command(kubectlPath(t), deleteNamespaceArgs(h, namespace)...).Output() })
				d.runPrintedJob(namespace, tt.spec == "")
			}
		})
	}
}

func deleteNamespaceArgs(h *sandboxHandle, namespace string) []string {
	return []string{"--kubeconfig", h.kubeconfig, "--context=use1", "delete", "namespace", namespace, "--wait=false"}
}

// newPrintedDeployment writes a customized topology two directories below the profile directory nats.
func newPrintedDeployment(t *testing.T, h *sandboxHandle, name, spec string) *testDeployment {
	t.Helper()
	d := newTestDeployment(t, h, name)
	d.writeTopology(func(s *topologySettings) { s.TLS = "" })
	topology, err := os.ReadFile(d.topologyPath())
	assert.NilError(t, err)
	if spec != "" {
		topology = []byte(printedTopology(t, h, name, spec))
		h.kubectl(t, "", "--context=use1", "create", "namespace", name)
		t.Cleanup(func() { _, _ = exec.Command(kubectlPath(t), deleteNamespaceArgs(h, name)...).Output() })
	}
	assert.NilError(t, os.CopyFS(filepath.Join(d.dir, "nats"), os.DirFS("../../../docs/examples/profiles/nats")))
	d.dir = filepath.Join(d.dir, "environments", "production")
	files := printedFiles()
	files["topology.yaml"] = string(topology) + printedCustomizations
	for file, text := range files {
		writeFileAndDirs(t, filepath.Join(d.dir, file), []byte(text))
	}
	if spec == "" {
		d.mustApply()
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

// runPrintedJob runs the first command of the CronJob that the API server stored in a namespace.
func (d *testDeployment) runPrintedJob(namespace string, mustSucceed bool) {
	t, client := d.t, d.sandbox.clients["use1"]
	t.Helper()
	jobs, err := client.BatchV1().CronJobs(namespace).List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	assert.Equal(t, len(jobs.Items), 1)
	pod := jobs.Items[0].Spec.JobTemplate.Spec.Template.Spec
	assert.DeepEqual(t, pod.ImagePullSecrets, []corev1.LocalObjectReference{{Name: "registry"}})
	assert.DeepEqual(t, pod.Tolerations, []corev1.Toleration{{Key: "database", Operator: "Exists"}})
	assert.DeepEqual(t, pod.NodeSelector, map[string]string{"kubernetes.io/os": "linux"})

	root, container := t.TempDir(), slices.Concat(pod.InitContainers, pod.Containers)[0]
	for _, mount := range container.VolumeMounts {
		dir := filepath.Join(root, mount.MountPath)
		assert.NilError(t, os.MkdirAll(dir, 0o700))
		switch v := pod.Volumes[slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })]; {
		case v.ConfigMap != nil:
			stored, err := client.CoreV1().ConfigMaps(namespace).Get(t.Context(), v.ConfigMap.Name, metav1.GetOptions{})
			assert.NilError(t, err)
			mountConfigMap(t, dir, stored, v.ConfigMap.Items)
		case v.Secret != nil:
			assert.NilError(t, os.Symlink(d.sandbox.kubeconfig, filepath.Join(dir, "config")))
		}
	}
	args := lists.Map(container.Args, func(arg string) string {
		if filepath.IsAbs(arg) {
			return filepath.Join(root, arg)
		}
		return arg
	})
	run := func(args ...string) (int, string) {
		cmd := exec.CommandContext(t.Context(), testEnv.quorate, args...)
		cmd.Dir, cmd.Env = root, []string{"HOME=" + root}
		output, _ := cmd.CombinedOutput() // the exit code is the result
		return cmd.ProcessState.ExitCode(), string(output)
	}
	code, output := run(args...)
	const invalidInput = 10
	assert.Assert(t, code != invalidInput && (code == 0 || !mustSucceed), "%v: exit %d: %s", args, code, output)
	args[slices.Index(args, "--file")+1] = d.topologyPath()
	local, _ := run(args...)
	assert.Equal(t, code, local, "%v: %s", args, output)
}

// mountConfigMap lays out a volume like the kubelet: the files are in a hidden directory, and every top-level name is a symlink.
func mountConfigMap(t *testing.T, dir string, stored *corev1.ConfigMap, items []corev1.KeyToPath) {
	t.Helper()
	data := map[string][]byte{}
	maps.Copy(data, stored.BinaryData)
	for key, text := range stored.Data {
		data[key] = []byte(text)
	}
	if items == nil {
		for key := range data {
			items = append(items, corev1.KeyToPath{Key: key, Path: key})
		}
	}
	const version = "..2030_01_01_00_00_00.1"
	for _, item := range items {
		content, exists := data[item.Key]
		assert.Assert(t, exists, item.Key)
		writeFileAndDirs(t, filepath.Join(dir, version, item.Path), content)
	}
	assert.NilError(t, os.Symlink(version, filepath.Join(dir, "..data")))
	entries, err := os.ReadDir(filepath.Join(dir, version))
	assert.NilError(t, err)
	for _, entry := range entries {
		assert.NilError(t, os.Symlink(filepath.Join("..data", entry.Name()), filepath.Join(dir, entry.Name())))
	}
}
