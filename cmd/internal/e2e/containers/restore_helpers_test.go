package containers

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
)

const (
	exitInvalidInput = 10
	exitRefused      = 12
)

// statusDocument is the part of `quorate status --output json` that the tests read.
type statusDocument struct {
	State      string
	Sentence   string
	Leadership view.LeadershipStatus
	LastBackup *view.BackupStatus `json:"last_backup"`
	Restore    struct {
		Revision      int64
		Keys          int
		StartRevision int64 `json:"start_revision"`
		From          string
	}
}

// readStatus ignores the exit code, which only shows whether a cluster is unreachable. Without --timeout, a replica that is briefly slower
// than the others would be missing.
func (d *etcdDeployment) readStatus() (status statusDocument) {
	d.t.Helper()
	r := subprocess.Run(d.t, d.quorateCommand("status", "--output", "json", "--timeout", "20s"))
	assert.NilError(d.t, json.Unmarshal([]byte(r.Stdout), &status), r.Stderr)
	return status
}

// waitForState polls, because clusters that have just started are slow.
func (d *etcdDeployment) waitForState(want string) {
	d.t.Helper()
	eventually(d.t, "the state is "+want, func() string {
		if got := d.readStatus(); got.State != want {
			return "it is " + got.State + ": " + got.Sentence
		}
		return ""
	})
}

// refusalCodes runs a command that must be refused, and returns its distinct refusal codes.
func (d *etcdDeployment) refusalCodes(args ...string) (codes []string) {
	d.t.Helper()
	line, _, _ := strings.Cut(d.expectExit(exitRefused, append(slices.Clone(args), "--output", "json")...).Stdout, "\n")
	var first struct{ Plan planner.Plan }
	assert.NilError(d.t, json.Unmarshal([]byte(line), &first))
	for _, refusal := range first.Plan.Refusals {
		codes = append(codes, refusal.Code)
	}
	return slices.Compact(codes)
}

// createBackup returns the snapshot's file and the revision that quorate announces.
func (d *etcdDeployment) createBackup() (file string, revision int64) {
	d.t.Helper()
	file = filepath.Join(d.t.TempDir(), "backup.db")
	var result struct{ Revision int64 }
	assert.NilError(d.t, json.Unmarshal([]byte(d.expectExit(0, "backup", "create", file, "--output", "json").Stdout), &result))
	info, err := os.Stat(file)
	assert.NilError(d.t, err)
	assert.Equal(d.t, info.Mode().Perm(), os.FileMode(0o600))
	return file, result.Revision
}

func failureOf(r subprocess.Result) string {
	if r.Code == 0 {
		return ""
	}
	return fmt.Sprintf("exit code %d: %s", r.Code, r.Stderr)
}

// mustEtcdctl retries, because a leader election or a starting kubelet can fail any single command.
func (d *etcdDeployment) mustEtcdctl(cluster string, args ...string) (stdout string) {
	d.t.Helper()
	eventually(d.t, "etcdctl "+args[0]+" succeeds in "+cluster, func() string {
		r := d.etcdctl(cluster, args...)
		stdout = r.Stdout
		return failureOf(r)
	})
	return stdout
}

// readData returns all keys and values.
func (d *etcdDeployment) readData(cluster string, flags ...string) map[string]string {
	d.t.Helper()
	var response struct{ Kvs []struct{ Key, Value []byte } }
	stdout := d.mustEtcdctl(cluster, append([]string{"get", "", "--from-key", "--write-out=json"}, flags...)...)
	assert.NilError(d.t, json.Unmarshal([]byte(stdout), &response))
	data := map[string]string{}
	for _, kv := range response.Kvs {
		data[string(kv.Key)] = string(kv.Value)
	}
	return data
}

func (d *etcdDeployment) readDataAt(cluster string, revision int64) map[string]string {
	d.t.Helper()
	return d.readData(cluster, "--rev="+strconv.FormatInt(revision, 10))
}

type endpointStatus struct {
	Header struct {
		ClusterID uint64 `json:"cluster_id"`
		Revision  int64
	}
	Leader uint64
}

func (d *etcdDeployment) readEndpoint(cluster string) endpointStatus {
	d.t.Helper()
	var all []struct{ Status endpointStatus }
	assert.NilError(d.t, json.Unmarshal([]byte(d.mustEtcdctl(cluster, "endpoint", "status", "--write-out=json")), &all))
	return all[0].Status
}

func (d *etcdDeployment) readMemberNames(cluster string) (names []string) {
	d.t.Helper()
	var list struct{ Members []struct{ Name string } }
	assert.NilError(d.t, json.Unmarshal([]byte(d.mustEtcdctl(cluster, "member", "list", "--write-out=json")), &list))
	for _, member := range list.Members {
		names = append(names, member.Name)
	}
	slices.Sort(names)
	return names
}

// waitForLeaderLoss returns the status of a member whose data can no longer change.
func (d *etcdDeployment) waitForLeaderLoss(cluster string) (status endpointStatus) {
	d.t.Helper()
	eventually(d.t, cluster+" has no leader", func() string {
		if status = d.readEndpoint(cluster); status.Leader != 0 {
			return "it still has one"
		}
		return ""
	})
	return status
}

// expectRestored checks that quorate announces the revision, and that the members in these clusters started with exactly its data, as a
// new database with a higher revision.
func (d *etcdDeployment) expectRestored(revision int64, data map[string]string, previous endpointStatus, clusters ...string) {
	t := d.t
	t.Helper()
	announced := d.readStatus().Restore
	assert.Equal(t, announced.Revision, revision)
	assert.Equal(t, announced.Keys, len(data))
	assert.Assert(t, announced.StartRevision > previous.Header.Revision)
	for _, cluster := range clusters {
		assert.DeepEqual(t, d.readDataAt(cluster, announced.StartRevision), data)
		assert.Assert(t, d.readEndpoint(cluster).Header.ClusterID != previous.Header.ClusterID)
	}
}

// topologyCopy returns the deployment as a user with today's topology file will see it later.
func (d *etcdDeployment) topologyCopy(name string) *etcdDeployment {
	other := *d
	other.topologyFile, other.settings.Clusters = name, slices.Clone(d.settings.Clusters)
	other.writeTopology(func(*topologySettings) {})
	return &other
}

// stopClusters cuts the power of clusters until the test ends or starts them.
func (d *etcdDeployment) stopClusters(clusters ...string) {
	d.t.Helper()
	for _, cluster := range clusters {
		d.sandbox.mustRunSandboxCLI(d.t, "stop", cluster)
		d.t.Cleanup(func() { d.sandbox.mustRunSandboxCLI(d.t, "start", cluster) })
	}
}

func (d *etcdDeployment) startClusters(clusters ...string) {
	d.t.Helper()
	for _, cluster := range clusters {
		d.sandbox.mustRunSandboxCLI(d.t, "start", cluster)
	}
}

// replaceLostRegions starts the spare clusters until the test ends, and puts them into the topology in place of all but the first cluster.
func (d *etcdDeployment) replaceLostRegions() {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) {
		s.Clusters = slices.Clone(s.Clusters[:1])
		for i := range spareClusters {
			s.Clusters = append(s.Clusters, d.startSpareCluster(s, i))
		}
	})
}

// startSpareCluster starts one of spareClusters until the test ends, and returns its entry for the topology.
func (d *etcdDeployment) startSpareCluster(s *topologySettings, index int) clusterSettings {
	d.t.Helper()
	spare := spareClusters[index]
	d.startClusters(spare.Name)
	d.t.Cleanup(func() {
		// A later test reuses the Service IP. The test's context is already cancelled.
		_, err := subprocess.Output(exec.Command(binaryPaths.kubectl, "--kubeconfig", d.sandbox.kubeconfig, "--context", spare.Name,
			"--namespace", s.Name, "--request-timeout=30s", "delete", "services", "--all", "--wait=false"))
		if err != nil {
			d.t.Logf("cannot delete the Services in %s: %v", spare.Name, err)
		}
		d.sandbox.mustRunSandboxCLI(d.t, "stop", spare.Name)
	})
	spare.DNSServer, spare.PodCIDR = d.sandbox.serviceIPs(spare.Name, s.ServiceByte)[0].String(), d.sandbox.podCIDRs[spare.Name][0]
	return spare
}

// expectCleanedUp checks that a cluster has no pod and no CA key, and only retained PVCs, all of them bound.
func (d *etcdDeployment) expectCleanedUp(cluster string, retained int) {
	t, core := d.t, d.sandbox.clients[cluster].CoreV1()
	t.Helper()
	eventually(t, cluster+" has no pods", func() string {
		pods, err := core.Pods(d.settings.Name).List(t.Context(), metav1.ListOptions{})
		if err != nil || len(pods.Items) > 0 {
			return fmt.Sprint(len(pods.Items), " pods; error: ", err)
		}
		return ""
	})
	keys, err := core.Secrets("quorate-"+d.settings.Name+"-ca").List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	assert.Equal(t, len(keys.Items), 0)
	claims, err := core.PersistentVolumeClaims(d.settings.Name).List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	assert.Equal(t, len(claims.Items), retained)
	for _, claim := range claims.Items {
		assert.Assert(t, strings.HasPrefix(claim.Name, "kept-"), claim.Name)
		_, err := core.PersistentVolumes().Get(t.Context(), claim.Spec.VolumeName, metav1.GetOptions{})
		assert.NilError(t, err)
	}
}

// stopProcess stops the client without judging its log, in which a restore appears as lost writes.
func (c *workloadClient) stopProcess() {
	c.t.Helper()
	assert.NilError(c.t, c.process.Signal(syscall.SIGTERM))
	c.process.Wait()
}

func fileContains(t *testing.T, file, text string) bool {
	t.Helper()
	data, err := os.ReadFile(file)
	assert.NilError(t, err)
	return bytes.Contains(data, []byte(text))
}
