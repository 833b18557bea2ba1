//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
)

// postgresBenchmark starts every operation with the primary in eu1, and the synchronous standby and etcd's leader in us1.
type postgresBenchmark struct {
	*postgresDeployment
	client     *workloadClient
	operations []string
	// stages has, for each run of an operation, the time until the promotion, until commits wait for a standby, and until the next commit.
	stages  map[string][][3]time.Duration
	commits map[string][]time.Duration // the median commit time of each run
}

// newPostgresBenchmark starts a client on the endpoint of a cluster that the benchmark does not stop.
func newPostgresBenchmark(t *testing.T, name, clientCluster string) *postgresBenchmark {
	d := newPostgresDeployment(t, name)
	d.useEndpoints()
	d.writeTopology(func(s *topologySettings) { s.Revision, s.FailoverTimeout, s.ProxyThreads = 2, "20s", 1 })
	d.install()
	b := &postgresBenchmark{
		postgresDeployment: d, client: d.startEndpointClient(clientCluster),
		stages: map[string][][3]time.Duration{}, commits: map[string][]time.Duration{},
	}
	b.measureCommits("without latency")
	d.addDistances("1gbit")
	return b
}

func TestWriteGapOfPostgres(t *testing.T) {
	b := newPostgresBenchmark(t, "pggap", "eu1")
	deletePod := func(cluster string) { b.mustKubectl(cluster, "-n", "pggap", "delete", "pod", b.firstPodName()) }
	for range benchmarkRounds(t) {
		b.measure("kubectl delete pod on the primary", func() { deletePod("eu1") })
		b.measure("quorate switchover", func() { b.expectExit(0, "switchover", "us-east", "--auto-approve") })
		b.measure("quorate restart", func() { b.expectExit(0, "restart", "--auto-approve") })
		b.measure("kubectl delete pod on the synchronous standby", func() {
			b.measureCommits("in steady state")
			deletePod("us1")
			b.waitUntilHealthy()
			time.Sleep(time.Minute - 5*time.Second)
			b.measureCommits("a minute after the nearest standby has restarted")
		})
	}
	table := "| Commit | Median | Worst median |\n|---|---|---|\n"
	for _, name := range []string{"without latency", "in steady state", "a minute after the nearest standby has restarted"} {
		table += fmt.Sprintf("| %s | %s | %s |\n", name, median(b.commits[name]), slices.Max(b.commits[name]))
	}
	reportFigures(t, table)
	b.report()
}

func TestWriteGapOfPostgresLosses(t *testing.T) {
	b := newPostgresBenchmark(t, "pgloss", "ap1")
	lose := func(name, cluster string, before func()) {
		b.measure(name, func() {
			before()
			b.stopClusters(cluster)
		})
		b.sandbox.mustRunSandboxCLI(t, "heal")
		b.startClusters(cluster)
		b.waitUntilHealthy()
		b.mustKubectl(cluster, "-n", "pgloss", "delete", "pod", b.firstPodName()) // a pod's third crash would rule out a switchover to it
	}
	for range benchmarkRounds(t) {
		lose("loss of the primary's region", "eu1", func() {})
		lose("loss of the synchronous standby's region", "us1", func() {})
		lose("loss of the primary's region, with the other standby ahead", "eu1", func() {
			b.sandbox.mustRunSandboxCLI(t, "partition", "eu1", "us1")
			b.query("eu1", "select pg_logical_emit_message(false, '', repeat('x', 20000), true), pg_sleep(0.2)") // reaches only ap1
			b.sandbox.mustRunSandboxCLI(t, "partition", "eu1", "ap1")
		})
	}
	b.report()
}

// settle leaves ten seconds for etcd's leader to follow the synchronous standby.
func (b *postgresBenchmark) settle() {
	b.waitUntilHealthy()
	if b.primaryCluster() != "eu1" {
		b.expectExit(0, "switchover", "eu-central", "--auto-approve")
		b.waitUntilHealthy()
	}
	b.waitForNearestStandby()
	time.Sleep(11 * time.Second)
}

func (d *postgresDeployment) waitForNearestStandby() {
	eventually(d.t, "only the nearest standby is synchronous", func() string {
		if names := d.query("eu1", "show synchronous_standby_names"); names != `"`+d.firstPodName()+`.us1"` {
			return "it is " + names
		}
		return ""
	})
}

func (b *postgresBenchmark) measure(operation string, action func()) {
	b.settle()
	b.client.beginPhase(operation)
	began := time.Now()
	action()
	b.client.waitForWrites(40)
	b.client.beginPhase("between")
	if !slices.Contains(b.operations, operation) {
		b.operations = append(b.operations, operation)
	}
	var from, to time.Time
	commits := b.client.commitsSince(began.Add(-time.Second))
	for i := 1; i < len(commits); i++ {
		if commits[i].At.Sub(commits[i-1].At) > to.Sub(from) {
			from, to = commits[i-1].At, commits[i].At
		}
	}
	events := b.eventsBetween(from, to)
	promoted, required := lastEvent(events, "received promote request", from), lastEvent(events, "Synchronous standbys:", to)
	b.stages[operation] = append(b.stages[operation], [3]time.Duration{promoted.Sub(from), required.Sub(promoted), to.Sub(required)})
	b.t.Logf("%s: no commits for %s from %s\n%s", operation, to.Sub(from), from, strings.Join(events, ""))
	log := strings.Join(events, "")
	assert.Check(b.t, strings.Contains(operation, "ahead") == strings.Contains(log, "bytes of WAL from"), operation)
	assert.Check(b.t, !strings.Contains(log, "running pg_rewind"), operation)
}

// eventsBetween returns the log lines of the pods that still run, each after its time and cluster.
func (d *postgresDeployment) eventsBetween(from, to time.Time) (events []string) {
	for _, cluster := range d.clusters() {
		log := d.sandbox.kubectl(d.t, cluster, "-n", d.settings.Name, "logs", d.firstPodName(), "--timestamps", "--request-timeout=3s")
		for line := range strings.Lines(log.Stdout) {
			text, message, _ := strings.Cut(line, " ")
			if at, err := time.Parse(time.RFC3339Nano, text); err == nil && at.After(from) && at.Before(to) {
				events = append(events, at.UTC().Format(eventTime)+" "+cluster+" "+message)
			}
		}
	}
	slices.Sort(events)
	return events
}

const eventTime = "2006-01-02T15:04:05.000Z"

func lastEvent(events []string, text string, otherwise time.Time) time.Time {
	for _, event := range slices.Backward(events) {
		if at, err := time.Parse(eventTime, event[:len(eventTime)]); err == nil && strings.Contains(event, text) {
			return at
		}
	}
	return otherwise
}

func (b *postgresBenchmark) measureCommits(name string) {
	began := time.Now()
	b.client.waitForWrites(100)
	times := lists.Map(b.client.commitsSince(began), func(c commit) time.Duration { return time.Duration(c.Micros) * time.Microsecond })
	b.commits[name] = append(b.commits[name], median(times))
}

func (b *postgresBenchmark) report() {
	expectNoLostCommit(b.client)
	reportFigures(b.t, gapTableHeader+formatGaps("libpq", b.client.readResults(), b.operations...))
	table := "| Operation | Until the promotion | Until commits wait for a standby | Until the next commit |\n|---|---|---|---|\n"
	for _, operation := range b.operations {
		table += "| " + operation
		for stage := range 3 {
			times := lists.Map(b.stages[operation], func(run [3]time.Duration) time.Duration { return run[stage] })
			table += fmt.Sprintf(" | %d ms", median(times).Milliseconds())
		}
		table += " |\n"
	}
	reportFigures(b.t, table)
}

// commit is an acknowledged write in the log of docs/examples/postgres/client.py.
type commit struct {
	At     time.Time `json:"at"`
	Micros int64     `json:"took_us"`
}

func (c *workloadClient) commitsSince(began time.Time) (commits []commit) {
	for line := range strings.Lines(mustReadFile(c.t, c.logPath())) {
		var found commit
		if json.Unmarshal([]byte(line), &found) == nil && found.Micros > 0 && found.At.After(began) {
			commits = append(commits, found)
		}
	}
	return commits
}
