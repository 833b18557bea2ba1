package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
)

// existingInstallation describes a database that was installed without quorate.
type existingInstallation struct {
	name, pool   string
	manifests    string // a file in testdata/adopt; empty: the manifests of k8s.io/kubernetes
	fieldManager string // kubectl's client-side manager, or a server-side one
	profile      string // the profile that adopt must detect
	adoptFlags   []string
	image        string // including the initial tag
	upgradeTag   string
	// With hasTLS, the replicas have certificates like those of the vendor's scripts. With lacksRootCert, they have no client certificate
	// for root, as with Helm.
	hasTLS, lacksRootCert bool
}

var existingInstallations = []existingInstallation{
	{
		name: "cockroachdb", pool: "cockroachdb", fieldManager: "kubectl-client-side-apply", profile: "generic",
		image: "cockroachdb/cockroach:latest-v24.1", upgradeTag: "v24.2.0",
	},
	{
		name: "cassandra", pool: "cassandra", fieldManager: "kubectl-client-side-apply", profile: "generic",
		image: "gcr.io/google-samples/cassandra:v13", upgradeTag: "v14",
	},
	{
		name: "etcd", pool: "etcd", fieldManager: "kubectl-client-side-apply", profile: "generic", adoptFlags: []string{
			"--model",
			"quorum-group",
		},
		image: "registry.k8s.io/etcd:", upgradeTag: "3.9.9-0",
	},
	{
		name: "zookeeper", pool: "zoo", fieldManager: "kubectl-client-side-apply", profile: "generic",
		adoptFlags: []string{"--model", "quorum-group"}, image: "openjdk:8-jre", upgradeTag: "9-jre",
	},
	{
		name: "multiregion", pool: "cockroachdb", manifests: "multiregion.yaml", fieldManager: "kubectl-client-side-apply",
		profile: "cockroachdb", image: "cockroachdb/cockroach:v25.4.0", upgradeTag: "v25.4.1",
	},
	{
		name: "certified", pool: "cockroachdb", manifests: "multiregion.yaml", fieldManager: "kubectl-client-side-apply",
		profile: "cockroachdb",
		image:   "cockroachdb/cockroach:v25.4.0", upgradeTag: "v25.4.1", hasTLS: true,
	},
	{
		name: "rootless", pool: "cockroachdb", manifests: "multiregion.yaml", fieldManager: "kubectl-client-side-apply", profile: "generic",
		image: "cockroachdb/cockroach:v25.4.0", upgradeTag: "v25.4.1", hasTLS: true, lacksRootCert: true,
	},
	{
		name: "helm", pool: "bank-cockroachdb", manifests: "helm.yaml", fieldManager: "helm", profile: "cockroachdb",
		image: "cockroachdb/cockroach:v25.4.0", upgradeTag: "v25.4.1",
	},
}

// Adoption restarts no pod and leaves an empty plan. A later update proceeds one replica at a time.
func TestAdoptWithoutRestart(t *testing.T) {
	t.Parallel()
	module := kubernetesModuleDir(t)
	h := sharedSandbox(t, "gate-on")
	for _, s := range existingInstallations {
		if !variants.All && s.name != "certified" { // containers.TestRegionExpansion adopts etcd
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			a := newAdoptedDeployment(t, h, s)
			a.installWithKubectl(module)
			uids := a.podUIDsByCluster()
			a.checkAdoption()
			if now := a.podUIDsByCluster(); !maps.Equal(uids, now) {
				t.Fatalf("pods changed: %v, then %v", uids, now)
			}
			switch {
			case s.lacksRootCert:
				a.checkSwitchToCockroachDBProfile()
			case s.hasTLS:
				a.expectCertProblemsReported()
			}
			a.checkRollingUpdate()
		})
	}
}

// adoptedDeployment is an existing installation that quorate adopts during the test.
type adoptedDeployment struct {
	*testDeployment
	existingInstallation
	namespaces map[string]string // by cluster
	adoptArgs  []string
}

func newAdoptedDeployment(t *testing.T, h *sandboxHandle, s existingInstallation) *adoptedDeployment {
	t.Helper()
	a := &adoptedDeployment{existingInstallation: s, namespaces: map[string]string{}, testDeployment: &testDeployment{
		t: t, sandbox: h, dir: filepath.Join(t.TempDir(), "adopted"), settings: topologySettings{
			Name:     "adopted-" + s.name,
			Replicas: map[string]int{},
		},
	}}
	for _, cluster := range clusterNames {
		a.namespaces[cluster] = "stray-" + s.name
		if s.manifests != "" { // one namespace per region, as in the vendor's scripts, so that node names are unique
			a.namespaces[cluster] += "-" + cluster
		}
		a.settings.Replicas[cluster] = 1
	}
	return a
}

// installWithKubectl installs the database without quorate and waits until it is ready.
func (a *adoptedDeployment) installWithKubectl(module string) {
	a.t.Helper()
	for _, cluster := range clusterNames {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: a.namespaces[cluster]}}
		if _, err := a.sandbox.clients[cluster].CoreV1().Namespaces().Create(a.t.Context(), namespace, metav1.CreateOptions{}); err != nil {
			a.t.Fatal(err)
		}
		apply := []string{"apply", "-f", "-"}
		if a.fieldManager == "helm" {
			apply = append(apply, "--server-side", "--field-manager", "helm")
		}
		if a.existingInstallation.hasTLS {
			a.createNodeCertSecret(cluster)
		}
		a.kubectl(cluster, a.renderManifests(module, cluster), apply...)
	}
	if a.manifests != "" {
		a.waitForAllPods("running", func(pod corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning })
		security := "--insecure"
		if a.existingInstallation.hasTLS {
			security = "--certs-dir=/certs"
		}
		a.kubectl("use1", "", "exec", a.pool+"-0", "--", "cockroach", "init", security, "--host=localhost")
	}
	if a.lacksRootCert {
		for _, cluster := range clusterNames {
			a.kubectl(cluster, "", "patch", "secret", "cockroachdb.node", "--type=json", "-p",
				`[{"op": "remove", "path": "/data/client.root.crt"}, {"op": "remove", "path": "/data/client.root.key"}]`)
		}
	}
	a.waitForAllPods("ready", func(pod corev1.Pod) bool { return !isUnreadyOrTerminating(pod) })
}

func (a *adoptedDeployment) renderManifests(module, cluster string) string {
	a.t.Helper()
	files := []string{filepath.Join("testdata", "adopt", a.manifests)}
	if a.manifests == "" {
		files = nil
		for _, name := range []string{"service.yaml", "statefulset.yaml", "pdb.yaml"} {
			file := filepath.Join(module, "test/e2e/testing-manifests/statefulset", a.existingInstallation.name, name)
			if _, err := os.Stat(file); err == nil {
				files = append(files, file)
			}
		}
	}
	var joins []string
	for _, c := range clusterNames {
		joins = append(joins, a.pool+"-0."+a.pool+"."+a.namespaces[c]+".svc.cluster.local:26257")
	}
	var docs []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			a.t.Fatal(err)
		}
		if a.existingInstallation.hasTLS {
			text = []byte(enableTLSReplacer.Replace(string(text)))
		}
		docs = append(docs, strings.NewReplacer(
			"NAMESPACE", a.namespaces[cluster], "JOIN", strings.Join(joins, ","), "REGION", cluster, "replicas: 3", "replicas: 1",
		).Replace(string(text)))
	}
	return strings.Join(docs, "\n---\n")
}

// kubectl runs kubectl in the database's namespace of a cluster.
func (a *adoptedDeployment) kubectl(cluster, stdin string, args ...string) string {
	a.t.Helper()
	return a.sandbox.kubectl(a.t, stdin, append([]string{"--context", cluster, "-n", a.namespaces[cluster]}, args...)...)
}

func (a *adoptedDeployment) podsByCluster(ctx context.Context) (map[string]corev1.Pod, error) {
	out := map[string]corev1.Pod{}
	for _, cluster := range clusterNames {
		list, err := a.sandbox.clients[cluster].CoreV1().Pods(a.namespaces[cluster]).List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, err
		}
		for _, pod := range list.Items {
			if pod.Name == a.pool+"-0" {
				out[cluster] = pod
			}
		}
	}
	return out, nil
}

func (a *adoptedDeployment) waitForAllPods(what string, condition func(corev1.Pod) bool) {
	a.t.Helper()
	err := wait.PollUntilContextTimeout(a.t.Context(), 100*time.Millisecond, waitTimeout, true, func(ctx context.Context) (bool, error) {
		pods, err := a.podsByCluster(ctx)
		return len(pods) == len(clusterNames) && !slices.ContainsFunc(slices.Collect(maps.Values(pods)), func(p corev1.Pod) bool {
			return !condition(p)
		}), err
	})
	if err != nil {
		a.t.Fatalf("waiting until every pod of %s is %s: %v", a.existingInstallation.name, what, err)
	}
}

func (a *adoptedDeployment) podUIDsByCluster() map[string]string {
	a.t.Helper()
	pods, err := a.podsByCluster(a.t.Context())
	if err != nil {
		a.t.Fatal(err)
	}
	out := map[string]string{}
	for cluster, pod := range pods {
		out[cluster] = string(pod.UID)
	}
	return out
}

// checkAdoption previews the adoption, runs it and repeats it. It then checks the profile, the state ConfigMaps and field ownership.
func (a *adoptedDeployment) checkAdoption() {
	a.t.Helper()
	args := append([]string{
		"adopt", "--name", a.settings.Name, "--dns-zone", a.settings.Name + ".db.example.com", "--output-dir", a.dir,
	}, a.adoptFlags...)
	for _, cluster := range clusterNames {
		args = append(args, "--cluster", cluster+"="+cluster+"@"+map[string]string{
			"usw1": "us-west1", "use1": "us-east1",
			"euw1": "europe-west1",
		}[cluster],
			"--namespace", cluster+"="+a.namespaces[cluster])
	}
	preview := a.expectExit(0, args...) // without a terminal, nothing is approved
	if len(a.journalEntries()) > 0 || !strings.Contains(preview.stdout, a.fieldManager) {
		a.t.Errorf("adopt started a run, or does not show the fields it adopts from %s:\n%s%s", a.fieldManager, preview.stdout,
			preview.stderr)
	}
	a.adoptArgs = args
	a.expectExit(0, append(args, "--auto-approve")...)
	entries := len(a.journalEntries())
	if r := a.expectExit(0, append(args, "--auto-approve")...); len(a.journalEntries()) != entries {
		a.t.Errorf("a second adopt is not a no-op:\n%s", r.stdout)
	}
	text, err := os.ReadFile(a.topologyPath())
	if err != nil || !strings.Contains(string(text), "profile: "+a.profile+"\n") {
		a.t.Errorf("the topology does not use profile %s (%v):\n%s", a.profile, err, text)
	}
	for _, cluster := range clusterNames {
		stateConfigMap, err := a.sandbox.clients[cluster].CoreV1().ConfigMaps(a.namespaces[cluster]).Get(a.t.Context(),
			"quorate-"+a.settings.Name,
			metav1.GetOptions{})
		if err != nil {
			a.t.Fatal(err)
		}
		if db := stateConfigMap.Data["database.json"]; !strings.Contains(db, `"installed"`) ||
			strings.Contains(db, `"clusterID"`) != (a.profile == "cockroachdb") {
			a.t.Errorf("%s: database in the state ConfigMap: %s", cluster, db)
		}
		sts, err := a.sandbox.clients[cluster].AppsV1().StatefulSets(a.namespaces[cluster]).Get(a.t.Context(), a.pool, metav1.GetOptions{})
		if err != nil {
			a.t.Fatal(err)
		}
		if slices.ContainsFunc(sts.ManagedFields, func(e metav1.ManagedFieldsEntry) bool {
			return e.Subresource == "" && e.Manager == a.fieldManager
		}) {
			a.t.Errorf("%s: %s still owns fields of the StatefulSet", cluster, a.fieldManager)
		}
	}
}

// checkRollingUpdate changes the image in the topology and checks that the replicas are updated one at a time.
func (a *adoptedDeployment) checkRollingUpdate() {
	a.t.Helper()
	before := len(a.journalEntries())
	text, err := os.ReadFile(a.topologyPath())
	if err != nil {
		a.t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		switch {
		case strings.HasPrefix(line, "  image: "+a.image):
			lines[i] = line[:strings.LastIndex(line, ":")+1] + a.upgradeTag
		case line == "  regions:":
			lines[i] = "  rollout: {soak: 100ms, canary: {replicas: 1, soak: 200ms}, gateInterval: 300ms, timeout: 60s}\n" + line
		}
	}
	if err := os.WriteFile(a.topologyPath(), []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		a.t.Fatal(err)
	}
	shared := a.namespaces["usw1"] == a.namespaces["use1"]
	var podEvents *podaudit.Recorder
	if shared {
		podEvents = podaudit.StartRecording(a.t, a.sandbox.clients, a.namespaces["usw1"])
	}
	uids := a.podUIDsByCluster()
	a.mustApply()
	if shared {
		podEvents.Close()
		var want []string
		for _, cluster := range clusterNames {
			want = append(want, fmt.Sprintf("%s/%s-0", cluster, a.pool))
		}
		if order := podEvents.AssertOneDownAtATime(a.t, a.journalEntries()[before:]); !slices.Equal(order, want) {
			a.t.Errorf("replicas were updated in the order %v, want %v", order, want)
		}
	}
	for cluster, uid := range a.podUIDsByCluster() {
		if uid == uids[cluster] {
			a.t.Errorf("%s: the replica was not updated", cluster)
		}
	}
	a.settings.Image = a.upgradeTag
	a.expectSteadyState()
}

// kubernetesModuleDir returns the directory of the k8s.io/kubernetes version that the sandbox module requires.
func kubernetesModuleDir(t *testing.T) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", "k8s.io/kubernetes")
	cmd.Dir = filepath.Join("..", "..", "sandbox")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	var module struct{ Dir string }
	if err == nil {
		err = json.Unmarshal(out, &module)
	}
	if err != nil || module.Dir == "" {
		t.Fatalf("find the module k8s.io/kubernetes: %v\n%s", err, out)
	}
	return module.Dir
}
