//go:build soak

package containers

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
)

const gapTableHeader = "| Client | Operation | Longest gap: median (range) | Failed writes | Gap relative to kubectl |\n" +
	"|---|---|---|---|---|\n"

// TestWriteGapBenchmark restarts etcd with quorate and with kubectl, once with the leader in each region. It logs the table of
// docs/benchmarks.md, and asserts only that every pod was replaced and no write was lost.
func TestWriteGapBenchmark(t *testing.T) {
	d := newEtcdDeployment(t, "gap")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.mustApply()
	single := d.startWorkload("--pause", "10ms")
	balanced := &workloadClient{etcdDeployment: d, starts: 1, flags: []string{"--pause", "10ms", "--round-robin"}}
	balanced.startProcess()
	clients := []*workloadClient{single, balanced}
	measure := func(phase string, action func()) {
		for _, c := range clients {
			c.beginPhase(phase)
		}
		action()
		for _, c := range clients {
			c.waitForWrites(200)
			c.beginPhase("between")
		}
	}
	restartWith := func(tool string, restart func()) {
		for _, c := range d.settings.Clusters {
			measure("quorate switchover", func() { d.expectExit(0, "switchover", c.Region, "--auto-approve") })
			measure("no change", func() { balanced.waitForWrites(1000) })
			measure("quorate status", func() { d.expectExit(0, "status") }) // a health check without a restart
			before := d.podUIDs()
			measure(tool, restart)
			assert.Equal(t, len(lists.Difference(d.podUIDs(), before)), len(clusterNames), "%s did not replace every pod", tool)
		}
	}
	balanced.waitForWrites(100)
	restartWith("quorate restart", func() { d.expectExit(0, "restart", "--auto-approve") })
	d.expectExit(0, "release", "--auto-approve")
	restartWith("kubectl rollout restart", func() {
		for _, cluster := range clusterNames {
			d.mustKubectl(cluster, "-n", "gap", "rollout", "restart", "statefulset/gap")
			d.mustKubectl(cluster, "-n", "gap", "rollout", "status", "statefulset/gap", "--timeout", "5m")
		}
	})

	table := gapTableHeader
	for i, name := range []string{"one member at a time", "all members"} {
		phases := clients[i].stopAndCollectResults()
		assertNoWriteLossOrStall(t, phases[len(phases)-1:])
		table += formatGaps(name, phases, "kubectl rollout restart", "quorate restart", "quorate switchover", "quorate status", "no change")
		log, err := os.ReadFile(clients[i].logPath())
		assert.NilError(t, err)
		t.Log(strings.Join(lists.Filter(strings.Split(string(log), "\n"), func(line string) bool {
			return strings.Contains(line, `"error"`) || strings.Contains(line, `"phase"`)
		}), "\n"))
	}
	reportFigures(t, table)
}

// TestWriteGapOfPostgres runs each operation three times. A restart of the primary's pod without a switchover is the baseline.
func TestWriteGapOfPostgres(t *testing.T) {
	d := newPostgresDeployment(t, "pggap")
	d.install()
	c := d.startClient("application")
	measure := func(phase string, action func()) {
		c.beginPhase(phase)
		action()
		c.waitForWrites(40)
		d.waitUntilHealthy()
		c.beginPhase("between")
	}
	for range 3 {
		measure("no change", func() {})
		standby := lists.Difference(d.clusters(), []string{d.primaryCluster()})[0]
		measure("quorate switchover", func() { d.expectExit(0, "switchover", d.regionOf(standby), "--auto-approve") })
		measure("kubectl delete pod", func() { d.mustKubectl(standby, "-n", "pggap", "delete", "pod", d.firstPodName()) })
		measure("quorate restart", func() { d.expectExit(0, "restart", "--auto-approve") })
		primary := d.primaryCluster()
		measure("region loss", func() {
			d.stopClusters(primary)
			c.waitForWrites(40)
			c.beginPhase("between")
			d.startClusters(primary)
		})
	}
	expectNoLostCommit(c)
	reportFigures(t, gapTableHeader+
		formatGaps("libpq", c.readResults(), "kubectl delete pod", "quorate restart", "quorate switchover", "region loss", "no change"))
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

// formatGaps returns a row for each operation. The first is the baseline.
func formatGaps(client string, phases []phaseResult, operations ...string) (rows string) {
	var baseline time.Duration
	for _, operation := range operations {
		var gaps []time.Duration
		failed, total := 0, 0
		for _, p := range lists.Filter(phases, func(p phaseResult) bool { return p.Name == operation }) {
			gaps, failed, total = append(gaps, p.LongestGap), failed+p.Failed, total+p.Failed+p.Acknowledged
		}
		slices.Sort(gaps)
		median := gaps[len(gaps)/2]
		baseline = cmp.Or(baseline, median)
		rows += fmt.Sprintf("| %s | %s | %d ms (%d–%d) | %d of %d | %.2f |\n", client, operation, median.Milliseconds(),
			gaps[0].Milliseconds(), slices.Max(gaps).Milliseconds(), failed, total, float64(median)/float64(baseline))
	}
	return rows
}
