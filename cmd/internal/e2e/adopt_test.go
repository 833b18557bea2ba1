package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
)

// stray describes a database that was installed without quorate.
type stray struct {
	name, pool string
	manifests  string // a file in testdata/adopt; empty: the manifests of k8s.io/kubernetes
	manager    string // kubectl's client-side manager, or a server-side one
	profile    string // the profile that adopt must detect
	flags      []string
	image      string // including the initial tag
	after      string
	// With hasTLS, the replicas have certificates like those of the vendor's scripts. With lacksRootCert, they have no client certificate
	// for root, as with Helm.
	certified, rootless bool
}

var strays = []stray{
	{
		name: "cockroachdb", pool: "cockroachdb", manager: "kubectl-client-side-apply", profile: "generic",
		image: "cockroachdb/cockroach:latest-v24.1", after: "v24.2.0",
	},
	{
		name: "cassandra", pool: "cassandra", manager: "kubectl-client-side-apply", profile: "generic",
		image: "gcr.io/google-samples/cassandra:v13", after: "v14",
	},
	{
		name: "etcd", pool: "etcd", manager: "kubectl-client-side-apply", profile: "generic", flags: []string{"--model", "quorum-group"},
		image: "registry.k8s.io/etcd:", after: "3.9.9-0",
	},
	{
		name: "zookeeper", pool: "zoo", manager: "kubectl-client-side-apply", profile: "generic",
		flags: []string{"--model", "quorum-group"}, image: "openjdk:8-jre", after: "9-jre",
	},
	{
		name: "multiregion", pool: "cockroachdb", manifests: "multiregion.yaml", manager: "kubectl-client-side-apply",
		profile: "cockroachdb", image: "cockroachdb/cockroach:v25.4.0", after: "v25.4.1",
	},
	{
		name: "certified", pool: "cockroachdb", manifests: "multiregion.yaml", manager: "kubectl-client-side-apply", profile: "cockroachdb",
		image: "cockroachdb/cockroach:v25.4.0", after: "v25.4.1", certified: true,
	},
	{
		name: "rootless", pool: "cockroachdb", manifests: "multiregion.yaml", manager: "kubectl-client-side-apply", profile: "generic",
		image: "cockroachdb/cockroach:v25.4.0", after: "v25.4.1", certified: true, rootless: true,
	},
	{
		name: "helm", pool: "bank-cockroachdb", manifests: "helm.yaml", manager: "helm", profile: "cockroachdb",
		image: "cockroachdb/cockroach:v25.4.0", after: "v25.4.1",
	},
}

// Adoption restarts no pod and leaves an empty plan. A later update proceeds one replica at a time.
func TestAdopt(t *testing.T) {
	t.Parallel()
	module := kubernetesModule(t)
	h := sandbox(t, "gate-on")
	for _, s := range strays {
		if !variants.All && s.name != "certified" { // containers.TestSpread adopts etcd
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			a := newAdopted(t, h, s)
			a.made(module)
			uids := a.uids()
			a.adopts()
			if now := a.uids(); !maps.Equal(uids, now) {
				t.Fatalf("pods changed: %v, then %v", uids, now)
			}
			switch {
			case s.rootless:
				a.movesToItsProfile()
			case s.certified:
				a.tellsOfCertificates()
			}
			a.updates()
		})
	}
}

// adopted is an existing installation that quorate adopts during the test.
type adopted struct {
	*bank
	stray
	namespaces map[string]string // by cluster
	adoption   []string
}

func newAdopted(t *testing.T, h *sandboxHandle, s stray) *adopted {
	t.Helper()
	a := &adopted{stray: s, namespaces: map[string]string{}, bank: &bank{
		t: t, sandbox: h, dir: filepath.Join(t.TempDir(), "adopted"), settings: settings{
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

// made installs the database without quorate and waits until it is ready.
func (a *adopted) made(module string) {
	a.t.Helper()
	for _, cluster := range clusterNames {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: a.namespaces[cluster]}}
		if _, err := a.sandbox.clients[cluster].CoreV1().Namespaces().Create(a.t.Context(), namespace, metav1.CreateOptions{}); err != nil {
			a.t.Fatal(err)
		}
		apply := []string{"apply", "-f", "-"}
		if a.manager == "helm" {
			apply = append(apply, "--server-side", "--field-manager", "helm")
		}
		if a.stray.certified {
			a.keepsCertificates(cluster)
		}
		a.kubectl(cluster, a.manifest(module, cluster), apply...)
	}
	if a.manifests != "" {
		a.await("running", func(pod corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning })
		security := "--insecure"
		if a.stray.certified {
			security = "--certs-dir=/certs"
		}
		a.kubectl("use1", "", "exec", a.pool+"-0", "--", "cockroach", "init", security, "--host=localhost")
	}
	if a.rootless {
		for _, cluster := range clusterNames {
			a.kubectl(cluster, "", "patch", "secret", "cockroachdb.node", "--type=json", "-p",
				`[{"op": "remove", "path": "/data/client.root.crt"}, {"op": "remove", "path": "/data/client.root.key"}]`)
		}
	}
	a.await("ready", func(pod corev1.Pod) bool { return !unsettled(pod) })
}

func (a *adopted) manifest(module, cluster string) string {
	a.t.Helper()
	files := []string{filepath.Join("testdata", "adopt", a.manifests)}
	if a.manifests == "" {
		files = nil
		for _, name := range []string{"service.yaml", "statefulset.yaml", "pdb.yaml"} {
			file := filepath.Join(module, "test/e2e/testing-manifests/statefulset", a.stray.name, name)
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
		if a.stray.certified {
			text = []byte(certifiedManifest.Replace(string(text)))
		}
		docs = append(docs, strings.NewReplacer(
			"NAMESPACE", a.namespaces[cluster], "JOIN", strings.Join(joins, ","), "REGION", cluster, "replicas: 3", "replicas: 1",
		).Replace(string(text)))
	}
	return strings.Join(docs, "\n---\n")
}

// kubectl runs kubectl in the database's namespace of a cluster.
func (a *adopted) kubectl(cluster, stdin string, args ...string) string {
	a.t.Helper()
	return a.sandbox.kubectl(a.t, stdin, append([]string{"--context", cluster, "-n", a.namespaces[cluster]}, args...)...)
}

func (a *adopted) pods(ctx context.Context) (map[string]corev1.Pod, error) {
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

func (a *adopted) await(what string, holds func(corev1.Pod) bool) {
	a.t.Helper()
	err := wait.PollUntilContextTimeout(a.t.Context(), 100*time.Millisecond, patience, true, func(ctx context.Context) (bool, error) {
		pods, err := a.pods(ctx)
		return len(pods) == len(clusterNames) && !slices.ContainsFunc(slices.Collect(maps.Values(pods)), func(p corev1.Pod) bool {
			return !holds(p)
		}), err
	})
	if err != nil {
		a.t.Fatalf("waiting until every pod of %s is %s: %v", a.stray.name, what, err)
	}
}

func (a *adopted) uids() map[string]string {
	a.t.Helper()
	pods, err := a.pods(a.t.Context())
	if err != nil {
		a.t.Fatal(err)
	}
	out := map[string]string{}
	for cluster, pod := range pods {
		out[cluster] = string(pod.UID)
	}
	return out
}

// adopts previews the adoption, runs it and repeats it. It then checks the profile, the state ConfigMaps and field ownership.
func (a *adopted) adopts() {
	a.t.Helper()
	args := append([]string{
		"adopt", "--name", a.settings.Name, "--zone", a.settings.Name + ".db.example.com", "--output-dir", a.dir,
	}, a.flags...)
	for _, cluster := range clusterNames {
		args = append(args, "--cluster", cluster+"="+cluster+"@"+map[string]string{
			"usw1": "us-west1", "use1": "us-east1",
			"euw1": "europe-west1",
		}[cluster],
			"--namespace", cluster+"="+a.namespaces[cluster])
	}
	shown := a.expect(0, args...) // without a terminal, nothing is approved
	if len(a.journals()) > 0 || !strings.Contains(shown.stdout, a.manager) {
		a.t.Errorf("adopt started a run, or does not show the fields it adopts from %s:\n%s%s", a.manager, shown.stdout, shown.stderr)
	}
	a.adoption = args
	a.expect(0, append(args, "--auto-approve")...)
	entries := len(a.journals())
	if r := a.expect(0, append(args, "--auto-approve")...); len(a.journals()) != entries {
		a.t.Errorf("a second adopt is not a no-op:\n%s", r.stdout)
	}
	text, err := os.ReadFile(a.file())
	if err != nil || !strings.Contains(string(text), "profile: "+a.profile+"\n") {
		a.t.Errorf("the topology does not use profile %s (%v):\n%s", a.profile, err, text)
	}
	for _, cluster := range clusterNames {
		record, err := a.sandbox.clients[cluster].CoreV1().ConfigMaps(a.namespaces[cluster]).Get(a.t.Context(), "quorate-"+a.settings.Name,
			metav1.GetOptions{})
		if err != nil {
			a.t.Fatal(err)
		}
		if db := record.Data["database.json"]; !strings.Contains(db, `"installed"`) ||
			strings.Contains(db, `"clusterID"`) != (a.profile == "cockroachdb") {
			a.t.Errorf("%s: database in the state ConfigMap: %s", cluster, db)
		}
		set, err := a.sandbox.clients[cluster].AppsV1().StatefulSets(a.namespaces[cluster]).Get(a.t.Context(), a.pool, metav1.GetOptions{})
		if err != nil {
			a.t.Fatal(err)
		}
		if slices.ContainsFunc(set.ManagedFields, func(e metav1.ManagedFieldsEntry) bool {
			return e.Subresource == "" && e.Manager == a.manager
		}) {
			a.t.Errorf("%s: %s still owns fields of the StatefulSet", cluster, a.manager)
		}
	}
}

// updates changes the image in the topology and checks that the replicas are updated one at a time.
func (a *adopted) updates() {
	a.t.Helper()
	before := len(a.journals())
	text, err := os.ReadFile(a.file())
	if err != nil {
		a.t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		switch {
		case strings.HasPrefix(line, "  image: "+a.image):
			lines[i] = line[:strings.LastIndex(line, ":")+1] + a.after
		case line == "  regions:":
			lines[i] = "  rollout: {soak: 100ms, canary: {replicas: 1, soak: 200ms}, gateInterval: 300ms, timeout: 60s}\n" + line
		}
	}
	if err := os.WriteFile(a.file(), []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		a.t.Fatal(err)
	}
	shared := a.namespaces["usw1"] == a.namespaces["use1"]
	var recorded *podwatch.Recorder
	if shared {
		recorded = podwatch.Record(a.t, a.sandbox.clients, a.namespaces["usw1"])
	}
	uids := a.uids()
	a.apply()
	if shared {
		recorded.Close()
		var want []string
		for _, cluster := range clusterNames {
			want = append(want, fmt.Sprintf("%s/%s-0", cluster, a.pool))
		}
		if order := recorded.Judge(a.t, a.journals()[before:]); !slices.Equal(order, want) {
			a.t.Errorf("replicas were updated in the order %v, want %v", order, want)
		}
	}
	for cluster, uid := range a.uids() {
		if uid == uids[cluster] {
			a.t.Errorf("%s: the replica was not updated", cluster)
		}
	}
	a.settings.Image = a.after
	a.expectSettled()
}
