//go:build soak

package containers

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
)

const gapTableHeader = "| Client | Operation | Longest gap: median | Worst | Failed writes | Median relative to the first row |\n" +
	"|---|---|---|---|---|---|\n"

// benchmarkRounds is five in `make bench-write-gap`. The soak checks only that the benchmarks work, and that no write is lost.
func benchmarkRounds(t *testing.T) int {
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("QUORATE_ROUNDS"), "1"))
	assert.NilError(t, err)
	return rounds
}

// addDistances gives the regions round trips of 20, 80 and 100 ms. The client hosts are as far away as eu1.
func (d *etcdDeployment) addDistances(bandwidth string, hosts ...string) {
	for _, from := range append(hosts, "eu1") {
		d.sandbox.setLink(d.t, from, "us1", 20*time.Millisecond, bandwidth)
		d.sandbox.setLink(d.t, from, "ap1", 80*time.Millisecond, bandwidth)
	}
	d.sandbox.setLink(d.t, "us1", "ap1", 100*time.Millisecond, bandwidth)
}

// TestWriteGapBenchmark alternates between quorate and kubectl. In each round, etcd's leader starts in the next region.
func TestWriteGapBenchmark(t *testing.T) {
	d := newEtcdDeployment(t, "gap")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.mustApply()
	single := d.startWorkload("--pause", "10ms")
	balanced := &workloadClient{etcdDeployment: d, starts: 1, flags: []string{"--pause", "10ms", "--round-robin"}}
	balanced.startProcess()
	clients := []*workloadClient{single, balanced}
	d.addDistances("1gbit", "client")
	beginPhase := func(phase string) {
		for _, c := range clients {
			c.waitForWrites(10)
			c.beginPhase(phase)
		}
	}
	measure := func(phase string, action func()) {
		beginPhase(phase)
		action()
		beginPhase("between")
	}
	for round := range benchmarkRounds(t) {
		leader := d.settings.Clusters[round%len(d.settings.Clusters)]
		moveLeader := func() { d.expectExit(0, "switchover", leader.Region, "--auto-approve") }
		restartWith := func(tool string, restart func()) {
			before := d.podUIDs()
			measure(tool, restart)
			assert.Equal(t, len(lists.Difference(d.podUIDs(), before)), len(clusterNames), "%s did not replace every pod", tool)
		}
		d.expectExit(0, "switchover", d.settings.Clusters[(round+1)%len(d.settings.Clusters)].Region, "--auto-approve")
		measure("quorate switchover", moveLeader)
		measure("no change", func() { balanced.waitForWrites(30) })
		restartWith("quorate restart", func() { d.expectExit(0, "restart", "--auto-approve") })
		moveLeader()
		d.expectExit(0, "release", "--auto-approve")
		restartWith("kubectl rollout restart", d.restartWithKubectl)
		d.mustApply()
		moveLeader()
		measure("loss of the leader's region", func() { d.stopClusters(leader.Name) })
		d.startClusters(leader.Name)
		eventually(t, "the database is healthy", func() string { return failureOf(d.run("status", "--check")) })
	}

	table := gapTableHeader
	for i, name := range []string{"one member at a time", "all members"} {
		phases := clients[i].stopAndCollectResults()
		assertNoWriteLossOrStall(t, phases[len(phases)-1:])
		table += formatGaps(name, phases, "kubectl rollout restart", "quorate restart", "quorate switchover",
			"loss of the leader's region", "no change")
	}
	reportFigures(t, table)
}

func (d *etcdDeployment) restartWithKubectl() {
	for _, cluster := range clusterNames {
		d.mustKubectl(cluster, "-n", d.settings.Name, "rollout", "restart", "statefulset/"+d.settings.Name)
		d.mustKubectl(cluster, "-n", d.settings.Name, "rollout", "status", "statefulset/"+d.settings.Name, "--timeout", "5m")
	}
}

func reportFigures(t *testing.T, table string) {
	t.Log("\n" + table)
	if name := os.Getenv("QUORATE_FIGURES"); name != "" {
		earlier, _ := os.ReadFile(name) // the first benchmark creates it
		assert.NilError(t, os.WriteFile(name, append(earlier, table+"\n"...), 0o600))
	}
}

func (d *etcdDeployment) podUIDs() []string {
	return lists.Map(clusterNames, func(cluster string) string {
		return d.mustKubectl(cluster, "-n", d.settings.Name, "get", "pod", d.firstPodName(), "-o", "jsonpath={.metadata.uid}")
	})
}

func median[T cmp.Ordered](values []T) T {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// formatGaps returns a row for each operation. The first is the baseline.
func formatGaps(client string, phases []phaseResult, operations ...string) (rows string) {
	var baseline time.Duration
	for _, operation := range operations {
		var gaps []time.Duration
		failed, total := 0, 0
		for _, p := range lists.Filter(phases, func(p phaseResult) bool { return p.Name == operation }) {
			gaps, failed, total = append(gaps, p.LongestGap), failed+p.Failed, total+p.Failed+p.Acknowledged
		}
		baseline = cmp.Or(baseline, median(gaps))
		rows += fmt.Sprintf("| %s | %s | %d ms | %d ms | %d of %d | %.2f |\n", client, operation, median(gaps).Milliseconds(),
			slices.Max(gaps).Milliseconds(), failed, total, float64(median(gaps))/float64(baseline))
	}
	return rows
}
