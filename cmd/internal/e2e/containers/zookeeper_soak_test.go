//go:build soak

package containers

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// The ZooKeeper example profile runs a real ensemble in three regions while a client writes continuously.
func TestZooKeeperProfileLifecycle(t *testing.T) {
	d := newZooKeeperDeployment(t)
	t.Cleanup(d.logServersIfFailed)
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectVoters("10", "20", "30")
	d.startWriter()
	d.checkRollingRestart()
	d.checkScaleUpAndDown()
	d.checkVolumeLoss()
	d.checkRegionLossDrill()
	d.expectEmptyPlan()
}

// zooKeeperNamespace is the name of the example's deployment, and therefore its namespace.
const zooKeeperNamespace = "zk"

// smallJVM limits the memory and CPU time of each of the test's JVMs.
const smallJVM = "-Xmx64m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

// zooKeeperDeployment is a copy of docs/examples/profiles/zookeeper.
type zooKeeperDeployment struct{ workspace }

func newZooKeeperDeployment(t *testing.T) *zooKeeperDeployment {
	t.Helper()
	d := &zooKeeperDeployment{newWorkspace(t)}
	d.copyExample("zookeeper", zooKeeperNamespace)
	d.editFile("base/statefulset.yaml", "-Xmx512m", smallJVM)
	d.editFile("base/statefulset.yaml", "memory: 1Gi", "memory: 256Mi")
	for _, cluster := range clusterNames {
		d.mustKubectl(cluster, "create", "secret", "generic", "zk-superuser", "--from-literal=password=5e1f0c")
	}
	return d
}

func (d *zooKeeperDeployment) mustKubectl(cluster string, args ...string) string {
	d.t.Helper()
	r := d.sandbox.kubectl(d.t, cluster, append([]string{"--namespace", zooKeeperNamespace}, args...)...)
	assert.Assert(d.t, r.Code == 0, "kubectl %q: %s%s", args, r.Stdout, r.Stderr)
	return r.Stdout
}

func (d *zooKeeperDeployment) logServersIfFailed() {
	if !d.t.Failed() {
		return
	}
	ctx, options := context.WithoutCancel(d.t.Context()), &corev1.PodLogOptions{TailLines: new(int64(150))}
	for _, cluster := range clusterNames {
		log, _ := d.sandbox.clients[cluster].CoreV1().Pods(zooKeeperNamespace).GetLogs("zk-0", options).DoRaw(ctx)
		d.t.Logf("%s/zk-0:\n%s", cluster, log)
	}
}

// expectVoters reads the configuration with `quorate client`, independently of the profile's member list.
func (d *zooKeeperDeployment) expectVoters(want ...string) {
	d.t.Helper()
	cmd := d.quorateCommand("client")
	cmd.Args = append(cmd.Args, "--", "config")
	r := subprocess.Run(d.t, cmd)
	assert.Equal(d.t, r.Code, 0, r.Stderr)
	assert.DeepEqual(d.t, sortedSubmatches(`server\.(\d+)=\S+:participant`, r.Stdout), want)
}

func sortedSubmatches(pattern, text string) []string {
	var all []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	slices.Sort(all)
	return all
}

func (d *zooKeeperDeployment) checkRollingRestart() {
	d.t.Helper()
	before := len(d.journalEntries())
	podEvents := podaudit.StartRecording(d.t, d.sandbox.runningClients(), zooKeeperNamespace)
	d.mustRunAndLog("restart", "--auto-approve")
	podEvents.Close()
	assert.DeepEqual(d.t, podEvents.AssertOneDownAtATime(d.t, d.journalEntries()[before:]), []string{"eu1/zk-0", "us1/zk-0", "ap1/zk-0"})
	d.expectNoWriteLost("ap1", "zk-0")
}

// checkScaleUpAndDown changes two regions, because four voters would not tolerate the loss of the region that has two.
func (d *zooKeeperDeployment) checkScaleUpAndDown() {
	d.t.Helper()
	scale := func(from, to int) {
		for _, cluster := range []string{"eu1", "us1"} {
			d.editFile("topology.yaml", fmt.Sprintf("%s, replicas: %d", cluster, from), fmt.Sprintf("%s, replicas: %d", cluster, to))
		}
		d.mustRunAndLog("apply", "--auto-approve", "--allow-removal=eu1", "--allow-removal=us1")
	}
	scale(1, 2)
	d.expectVoters("10", "11", "20", "21", "30")
	d.expectNoWriteLost("us1", "zk-1")
	scale(2, 1)
	d.expectVoters("10", "20", "30")
	d.expectNoWriteLost("eu1", "zk-0")
}

// checkVolumeLoss checks that a replica whose volume was deleted does not start until `replace` admits it.
func (d *zooKeeperDeployment) checkVolumeLoss() {
	d.t.Helper()
	d.mustKubectl("us1", "delete", "pvc/data-zk-0", "pod/zk-0")
	eventually(d.t, "the replica with an empty volume has exited", func() string {
		pod, err := d.sandbox.clients["us1"].CoreV1().Pods(zooKeeperNamespace).Get(d.t.Context(), "zk-0", metav1.GetOptions{})
		if err != nil {
			return err.Error()
		}
		exited := slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.RestartCount > 0 })
		if log := d.podLog("us1", "zk-0"); !exited || !strings.Contains(log, "quorate replace us1/zk-0") {
			return fmt.Sprintf("exited: %t, log: %s", exited, log)
		}
		return ""
	})
	d.expectNoWriteLost("ap1", "zk-0")

	d.mustRunAndLog("replace", "us1/zk-0", "--auto-approve")
	d.expectVoters("10", "20", "30")
	d.expectNoWriteLost("us1", "zk-0")
}

// checkRegionLossDrill loses ap-south, so every write depends on the vote of the replica that checkVolumeLoss replaced.
// The periods are long because each write of the audit starts a JVM.
func (d *zooKeeperDeployment) checkRegionLossDrill() {
	d.t.Helper()
	d.mustRunAndLog("drill", "run", "region-loss", "--lose", "ap-south", "--write", "--observe", "15s", "--duration", "60s",
		"--max-recovery-time", "5m", "--auto-approve")
	d.expectNoWriteLost("ap1", "zk-0")
}

// zooKeeperWriterScript creates two znodes a second. zkCli.sh does not recover from an expired session, so it is restarted regularly.
const zooKeeperWriterScript = `n=0
while true; do
  n=$((n+1))
  for i in $(seq 60); do echo "create /order-$n-$i"; sleep 0.5; done |
    zkCli.sh -server zk-0.eu1.zk.db.example.com,zk-0.us1.zk.db.example.com,zk-0.ap1.zk.db.example.com
done`

// startWriter starts a client pod in eu1 that connects by DNS name.
func (d *zooKeeperDeployment) startWriter() {
	d.t.Helper()
	pods := d.sandbox.clients["eu1"].CoreV1().Pods(zooKeeperNamespace)
	server, err := pods.Get(d.t.Context(), "zk-0", metav1.GetOptions{})
	assert.NilError(d.t, err)
	_, err = pods.Create(d.t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "writer"},
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever, TerminationGracePeriodSeconds: new(int64),
			DNSPolicy: server.Spec.DNSPolicy, DNSConfig: server.Spec.DNSConfig,
			Containers: []corev1.Container{{
				Name: "writer", Image: server.Spec.Containers[0].Image, Command: []string{"sh", "-c", zooKeeperWriterScript},
				Env: []corev1.EnvVar{{Name: "CLIENT_JVMFLAGS", Value: smallJVM + " -Dorg.slf4j.simpleLogger.defaultLogLevel=error"}},
			}},
		},
	}, metav1.CreateOptions{})
	assert.NilError(d.t, err)
	d.waitForAcknowledgements()
}

// podLog returns nothing until the container has started.
func (d *zooKeeperDeployment) podLog(cluster, pod string) string {
	log, _ := d.sandbox.clients[cluster].CoreV1().Pods(zooKeeperNamespace).GetLogs(pod, &corev1.PodLogOptions{}).DoRaw(d.t.Context())
	return string(log)
}

// waitForAcknowledgements waits for new writes, and returns all znodes whose creation has been acknowledged.
func (d *zooKeeperDeployment) waitForAcknowledgements() (znodes []string) {
	d.t.Helper()
	read := func() []string { return sortedSubmatches(`Created /(order-\d+-\d+)\n`, d.podLog("eu1", "writer")) }
	want := len(read()) + 3
	eventually(d.t, "more writes are acknowledged", func() string {
		if znodes = read(); len(znodes) < want {
			return fmt.Sprintf("%d of %d", len(znodes), want)
		}
		return ""
	})
	return znodes
}

// expectNoWriteLost checks that a replica has every write that has been acknowledged so far. A server reads from its own copy.
func (d *zooKeeperDeployment) expectNoWriteLost(cluster, pod string) {
	d.t.Helper()
	acknowledged := d.waitForAcknowledgements()
	stored := sortedSubmatches(`(order-\d+-\d+)`, d.mustKubectl(cluster, "exec", pod, "--", "zkCli.sh", "-server", "127.0.0.1", "ls", "/"))
	lost := slices.DeleteFunc(slices.Clone(acknowledged), func(znode string) bool { return slices.Contains(stored, znode) })
	assert.Assert(d.t, len(lost) == 0, "%s/%s lacks acknowledged writes: %v", cluster, pod, lost)
	d.t.Logf("%s/%s has all %d acknowledged writes", cluster, pod, len(acknowledged))
}
