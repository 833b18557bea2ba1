//go:build soak

package containers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

const exitClientFailed = 18

// killKubelet ends the execs on a cluster's node, whose processes keep running. The sandbox restarts the kubelet.
func (f *containerSandbox) killKubelet(cluster string, signal syscall.Signal) {
	f.signalKubelet(cluster+"-n0", signal)
}

func (f *containerSandbox) signalKubelet(node string, signal syscall.Signal) {
	commands, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	for _, file := range commands {
		command, _ := os.ReadFile(file) // the process may have exited
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if strings.Contains(string(command), "/"+f.name+"/places/"+node+"/etc/kubelet.yaml") {
			_ = syscall.Kill(pid, signal)
		}
	}
}

// killKubeletsAtRandom kills up to count kubelets, at most interval apart, until the returned function is called.
func (d *etcdDeployment) killKubeletsAtRandom(clusters []string, count int, interval time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	random := rand.New(rand.NewPCG(1, uint64(interval))) //nolint:gosec // not for security
	var group sync.WaitGroup
	group.Go(func() {
		for i := range count {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Duration(random.Int64N(int64(interval)))):
			}
			cluster := clusters[random.IntN(len(clusters))]
			d.t.Logf("killing the kubelet of %s", cluster)
			d.sandbox.killKubelet(cluster, []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[i%2])
		}
	})
	stop = func() { cancel(); group.Wait() }
	d.t.Cleanup(stop)
	return stop
}

// rollOutWhileKubeletsAreKilled re-runs apply until it reports success. By then, every pod must have the new template.
func (d *etcdDeployment) rollOutWhileKubeletsAreKilled() {
	const cpu, kills = "310m", 15
	d.writeTopology(func(s *topologySettings) { s.CPU = cpu })
	defer d.killKubeletsAtRandom(clusterNames, kills, 25*time.Second)()
	for attempt := 0; ; attempt++ {
		r := d.run("apply", "--auto-approve")
		if d.t.Logf("exit code %d\n%s%s", r.Code, r.Stdout, r.Stderr); r.Code == 0 {
			break
		}
		assert.Assert(d.t, attempt < 4*kills)
		time.Sleep(5 * time.Second)
	}
	for _, cluster := range clusterNames {
		assert.Equal(d.t, d.mustKubectl(cluster, "-n", d.settings.Name, "get", "pod", d.firstPodName(), "-o",
			"jsonpath={.spec.containers[0].resources.requests.cpu} {.status.phase}"), cpu+" Running")
	}
}

func TestPostgresKubeletRestarts(t *testing.T) {
	d := newPostgresDeployment(t, "kubelets")
	d.useRevision2()
	d.install()
	client, primary := d.startClient("client"), d.primaryCluster()
	d.query(primary, "create table steps (script int, step int, at timestamptz default clock_timestamp())")

	stop := d.killKubeletsAtRandom([]string{primary}, 100, 20*time.Second)
	succeeded, codes := map[int]time.Time{}, map[int]int{}
	for script := 0; codes[0] < 6 || codes[exitClientFailed] < 6; script++ {
		assert.Assert(t, script < 500, codes)
		first, last := fmt.Sprintf("insert into steps values (%d, 1);", script), fmt.Sprintf("insert into steps values (%d, 2);", script)
		cmd := d.quorateCommand("sql", "--replica", primary+"/"+d.firstPodName())
		if script%2 == 0 {
			cmd.Stdin = strings.NewReader(first + "\nselect pg_sleep(3);\n" + last)
		} else {
			cmd.Args = append(cmd.Args, "--", "-c", first, "-c", "select pg_sleep(3)", "-c", last)
		}
		code := subprocess.Run(t, cmd).Code
		if codes[code]++; code == 0 {
			succeeded[script] = time.Now()
		}
	}
	stop()
	t.Log("the exit codes of quorate sql:", codes)
	d.waitUntilHealthy()
	for script, exited := range succeeded {
		assert.Equal(t, d.query(primary, fmt.Sprintf("select count(*) from steps where script = %d and at < '%s'", script,
			exited.Format(time.RFC3339Nano))), "2", "script %d", script)
	}
	assert.Equal(t, d.query(primary, "select count(*) = count(distinct (script, step)) from steps"), "t", "a statement was repeated")

	d.rollOutWhileKubeletsAreKilled()
	eventually(t, "both standbys stream", func() string {
		if count := d.query(d.primaryCluster(), "select count(*) from pg_stat_replication"); count != "2" {
			return "streaming: " + count
		}
		return ""
	})
	expectNoLostCommit(client)
}

// etcd's image has no shell.
func TestEtcdKubeletRestarts(t *testing.T) {
	d := newEtcdDeployment(t, "kubelets-etcd")
	d.mustApply()
	client := d.startWorkload()
	for _, hasInput := range []bool{false, true} {
		cmd := d.quorateCommand("client", "--replica", "eu1/"+d.firstPodName())
		if cmd.Args = append(cmd.Args, "--", "lock", fmt.Sprint("held-", hasInput)); hasInput { // it prints its key, and never exits
			cmd.Stdin = strings.NewReader("")
		}
		eventually(t, "the kubelet accepts commands", func() string { return d.describeUnhealthyMember("eu1") })
		lock := subprocess.Start(t, cmd)
		lock.WaitForOutput(t, "", "held-")
		d.sandbox.killKubelet("eu1", syscall.SIGTERM)
		assert.Equal(t, lock.Wait(), exitClientFailed, lock.Output())
		t.Log(lock.Output())
	}

	d.rollOutWhileKubeletsAreKilled()
	eventually(t, "all members are healthy", func() string { return d.describeUnhealthyMember("eu1") })
	client.waitForWrites(5)
	phases := client.stopAndCollectResults()
	assertNoWriteLossOrStall(t, phases[len(phases)-1:])
}
