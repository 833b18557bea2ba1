//go:build soak

package containers

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

type pgbenchLoad struct{ name, flags string }

var (
	pgbenchLoads = []pgbenchLoad{
		{"read-write, 8 clients", "--builtin=simple-update --client=8"},
		{"read-write, 32 clients", "--builtin=simple-update --client=32"},
		{"read-only, 8 clients", "--builtin=select-only --client=8"},
		{"connections, 4 clients", "--builtin=select-only --client=4 --connect"},
	}
	pgbenchRoutes = []string{"baseline", "direct", "endpoint"}
	cpuParts      = []string{
		"pgbench", "primary", "standbys", "Patroni", "sidecars", "proxies", "plain-primary", "plain-standby", otherProcesses,
	}
)

// throughputBenchmark compares a deployment with a physical copy of its primary, which runs with one standby on hosts outside the clusters.
// The client runs on the primary's node.
type throughputBenchmark struct {
	*postgresDeployment
	meter  cpuMeter
	client string            // its directory for testdata/in_image.sh
	routes map[string]string // the connection string of each of pgbenchRoutes
}

type pgbenchResult struct {
	rate float64
	cpu  map[string]float64 // microseconds per transaction, by part
}

func TestThroughputOfPostgres(t *testing.T) {
	d := newPostgresDeployment(t, "rate")
	d.useEndpoints()
	d.writeTopology(func(s *topologySettings) {
		s.Revision, s.FailoverTimeout, s.ProxyThreads, s.Storage, s.Parameters = 2, "20s", 1, "10Gi", "shared_buffers: 256MB"
	})
	d.install()
	d.mustRunInPod("eu1", `pgbench -U postgres --initialize --scale=10 --quiet && psql -U postgres -c "grant pg_read_all_data, `+
		`pg_write_all_data to app" -c checkpoint`)
	b := &throughputBenchmark{postgresDeployment: d, meter: cpuMeter{}, routes: map[string]string{}}
	d.addDistances("1gbit")
	b.findParts()
	b.startBaseline()
	d.waitUntilHealthy()
	d.waitForNearestStandby()
	b.reportOverhead()
	b.reportThroughput()
}

func (b *throughputBenchmark) onHost(host string, args ...string) *exec.Cmd {
	return b.sandbox.sandboxCommand(append([]string{"run", "--at", host, "--"}, args...)...)
}

func (b *throughputBenchmark) inImage(host, directory string, args ...string) *exec.Cmd {
	return b.onHost(host, append([]string{"sh", "testdata/in_image.sh", b.rootfs, directory}, args...)...)
}

func (b *throughputBenchmark) mustOutput(cmd *exec.Cmd) string {
	b.t.Helper()
	out, err := subprocess.Output(cmd)
	assert.NilError(b.t, err)
	return strings.TrimSpace(out)
}

func (b *throughputBenchmark) findParts() {
	for _, cluster := range b.clusters() {
		server := map[bool]string{true: "primary", false: "standbys"}[cluster == "eu1"]
		b.meter[b.mustRunInPod(cluster, "readlink /proc/self/ns/net")] = func(command string) string {
			if part, found := map[string]string{"postgres": server, "etcd": "sidecars"}[command]; found {
				return part
			}
			return "Patroni" // with the watchdog
		}
		for pod := range strings.FieldsSeq(b.mustKubectl(cluster, "get", "pods", "-l", "app.kubernetes.io/component=proxy", "-o", "name")) {
			namespace := b.mustKubectl(cluster, "exec", pod, "--", "readlink", "/proc/self/ns/net")
			b.meter[strings.TrimSpace(namespace)] = func(string) string { return "proxies" }
		}
	}
	b.client = b.newImageDirectory()
	b.expectExit(0, "certs", "client", "app", "--output-dir", b.client+"/data")
	b.mustOutput(exec.Command("chown", "-R", "999:999", b.client))
	b.addRoute("direct", b.firstReplicaDNSName("eu1"), b.mustKubectl("eu1", "get", "pod", "rate-0", "-o", "jsonpath={.status.podIP}"))
	b.addRoute("endpoint", "rate-public.rate.svc", b.mustKubectl("eu1", "get", "svc", "rate-public", "-o", "jsonpath={.spec.clusterIP}"))
}

func (b *throughputBenchmark) addRoute(name, host, address string) {
	b.routes[name] = "host=" + host + " hostaddr=" + address + " user=app dbname=postgres sslmode=verify-full sslrootcert=/data/ca.crt " +
		"sslcert=/data/client.app.crt sslkey=/data/client.app.key"
}

func (b *throughputBenchmark) newImageDirectory() string {
	directory := b.t.TempDir()
	for _, name := range []string{"root", "data", "tmp", "etc/quorate/certificates"} {
		assert.NilError(b.t, os.MkdirAll(filepath.Join(directory, name), 0o700))
	}
	return directory
}

// startBaseline copies the data, the configuration files and the certificates, so that only Kubernetes, Patroni and the proxy differ.
func (b *throughputBenchmark) startBaseline() {
	primary, standby := b.newImageDirectory(), b.newImageDirectory()
	replicator := b.query("eu1", "select rolname from pg_roles where rolname ~ '^replicator_'")
	b.mustOutput(exec.Command("bash", "-euo", "pipefail", "-c", `cd "$0"; mkdir -m 700 data/pgdata
		"${@:3}" pg_basebackup --username="$2" --pgdata=- --format=tar --wal-method=fetch --checkpoint=fast | tar -xC data/pgdata
		"${@:3}" sh -c 'cd /etc/quorate/certificates && tar -ch *' | tar -xC etc/quorate/certificates
		chmod 600 etc/quorate/certificates/*; chown -R 999:999 .; cp -a . "$1"; touch "$1/data/pgdata/standby.signal"`,
		primary, standby, replicator, binaryPaths.kubectl, "--kubeconfig", b.sandbox.kubeconfig, "--context", "eu1", "-n", "rate", "exec",
		"rate-0", "--"))
	address := strings.Fields(b.mustOutput(b.onHost("plain-primary", "hostname", "-I")))[0]
	b.addRoute("baseline", b.firstReplicaDNSName("eu1"), address)
	const files = "/etc/quorate/certificates/"
	b.startServer("plain-primary", primary, "--synchronous_standby_names=plain")
	b.startServer("plain-standby", standby, fmt.Sprintf("--primary_conninfo=host=%s hostaddr=%s user=%s application_name=plain "+
		"sslmode=verify-full sslrootcert=%[4]sca.crt sslcert=%[4]smember.crt sslkey=%[4]smember.key",
		b.firstReplicaDNSName("eu1"), address, replicator, files))
	b.sandbox.setLink(b.t, "plain-primary", "plain-standby", 20*time.Millisecond, "1gbit")
	query := func(statement string) string {
		psql := b.inImage("plain-primary", primary, "psql", "-AtU", "postgres", "-c", statement)
		return strings.TrimSpace(subprocess.Run(b.t, psql).Stdout)
	}
	eventually(b.t, "the baseline has a synchronous standby", func() string {
		if state := query("select sync_state from pg_stat_replication"); state != "sync" {
			return "it has: " + state
		}
		return ""
	})
	const settings = "select name, setting from pg_settings where name !~ '^(synchronous_standby_names|config_file|recovery_target.*)$'"
	assert.DeepEqual(b.t, strings.Split(query(settings), "\n"), strings.Split(b.query("eu1", settings), "\n"))
}

func (b *throughputBenchmark) startServer(host, directory, setting string) {
	b.meter[b.mustOutput(b.onHost(host, "readlink", "/proc/self/ns/net"))] = func(string) string { return host }
	server := subprocess.Start(b.t, b.inImage(host, directory, "postgres", "-D", "/data/pgdata", setting))
	b.t.Cleanup(func() {
		_ = server.Signal(syscall.SIGTERM) // it may have exited
		server.Wait()
		if b.t.Failed() {
			b.t.Log(server.Output())
		}
	})
}

// reportOverhead measures an idle deployment, and then the commands that quorate runs in its primary.
func (b *throughputBenchmark) reportOverhead() {
	const runs = 40
	inPods := func(used cpuTimes) time.Duration {
		return used["primary"] + used["standbys"] + used["Patroni"] + used["sidecars"]
	}
	figures := map[string][]float64{}
	for range benchmarkRounds(b.t) {
		idle, idleTime := b.meter.measure(b.t, func() { time.Sleep(20 * time.Second) })
		add := func(name string, used time.Duration, count float64) {
			figures[name] = append(figures[name], 1000*used.Seconds()/idleTime.Seconds()/count)
		}
		add("idle mCPU of a region: all of the following three", inPods(idle)+idle["proxies"], 3)
		add("idle mCPU of a region: member", inPods(idle)-idle["sidecars"], 3)
		add("idle mCPU of a region: sidecar", idle["sidecars"], 3)
		add("idle mCPU of a region: two proxies", idle["proxies"], 3)
		add("idle mCPU of the sandbox", idle[otherProcesses], 1)
		for _, command := range []string{"member", "diagnose"} {
			var own string
			used, elapsed := b.meter.measure(b.t, func() {
				own = b.mustRunInPod("eu1", fmt.Sprintf("TIMEFORMAT='%%U %%S'; { time for _ in {1..%d}; do python3 /scripts/admin.py %s "+
					"> /dev/null || exit; done; } 2>&1", runs, command))
			})
			seconds := inPods(used).Seconds() - inPods(idle).Seconds()*elapsed.Seconds()/idleTime.Seconds()
			for field := range strings.FieldsSeq(own) {
				seconds += b.parseFloat(field)
			}
			name := "CPU ms of admin.py " + command + ", with the servers' share"
			figures[name] = append(figures[name], 1000*seconds/runs)
		}
	}
	table := "| Measure | Median (range) |\n|---|---|\n"
	for _, name := range slices.Sorted(maps.Keys(figures)) {
		table += "| " + name + " | " + formatRange(figures[name], 0) + " |\n"
	}
	reportFigures(b.t, table)
}

func (b *throughputBenchmark) parseFloat(text string) float64 {
	value, err := strconv.ParseFloat(text, 64)
	assert.NilError(b.t, err)
	return value
}

func (b *throughputBenchmark) runPgbench(load pgbenchLoad, route string, seconds int) pgbenchResult {
	var out string
	argv := strings.Fields(fmt.Sprintf("pgbench --no-vacuum --jobs=2 --time=%d %s", seconds, load.flags))
	cmd := b.inImage("eu1-n0", b.client, append(argv, b.routes[route])...)
	used, _ := b.meter.measure(b.t, func() {
		out = b.mustOutput(cmd)
		time.Sleep(200 * time.Millisecond) // the meter would miss a backend that is just exiting
	})
	found := regexp.MustCompile(`(?s)processed: (\d+)\nnumber of failed transactions: 0 .*\ntps = ([\d.]+)`).FindStringSubmatch(out)
	assert.Assert(b.t, found != nil && found[1] != "0", out)
	used["pgbench"] = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	used[otherProcesses] -= used["pgbench"]
	result := pgbenchResult{rate: b.parseFloat(found[2]), cpu: map[string]float64{}}
	for part, spent := range used {
		result.cpu[part] = float64(spent.Microseconds()) / b.parseFloat(found[1])
	}
	return result
}

// reportThroughput starts each round with the next route. A ratio compares the runs of one round.
func (b *throughputBenchmark) reportThroughput() {
	for _, route := range pgbenchRoutes {
		b.runPgbench(pgbenchLoads[2], route, 3) // fills the caches
		b.runPgbench(pgbenchLoads[1], route, 3)
	}
	began, results := time.Now(), map[[2]string][]pgbenchResult{}
	for round := range benchmarkRounds(b.t) {
		for _, load := range pgbenchLoads {
			for i := range pgbenchRoutes {
				key := [2]string{load.name, pgbenchRoutes[(round+i)%len(pgbenchRoutes)]}
				results[key] = append(results[key], b.runPgbench(load, key[1], 8))
			}
		}
	}
	table := "| Load | Route | Per second | Of the baseline | " + strings.Join(cpuParts, ", µs | ") + ", µs |\n" +
		strings.Repeat("|---", 4+len(cpuParts)) + "|\n"
	for _, load := range pgbenchLoads {
		baseline := results[[2]string{load.name, "baseline"}]
		for _, route := range pgbenchRoutes {
			table += "| " + load.name + " | " + route + formatRuns(results[[2]string{load.name, route}], baseline)
		}
	}
	reportFigures(b.t, fmt.Sprintf("%s\nThe distant standby was synchronous for %s of %s.\n", table, b.timeWithDistantStandby(began),
		time.Since(began).Round(time.Second)))
}

func formatRuns(runs, baseline []pgbenchResult) string {
	var rates, ratios []float64
	for i, run := range runs {
		rates, ratios = append(rates, run.rate), append(ratios, 100*run.rate/baseline[i].rate)
	}
	row := " | " + formatRange(rates, 0) + " | " + formatRange(ratios, 1)
	for _, part := range cpuParts {
		row += fmt.Sprintf(" | %.1f", median(lists.Map(runs, func(run pgbenchResult) float64 { return run.cpu[part] })))
	}
	return row + " |\n"
}

func formatRange(values []float64, digits int) string {
	return fmt.Sprintf("%.*f (%.*f–%.*f)", digits, median(values), digits, slices.Min(values), digits, slices.Max(values))
}

// timeWithDistantStandby reads the primary's own log of its settings.
func (b *throughputBenchmark) timeWithDistantStandby(began time.Time) (total time.Duration) {
	until := time.Now()
	for _, event := range slices.Backward(b.eventsBetween(began, until)) {
		if strings.Contains(event, `parameter "synchronous_standby_names" changed`) {
			at := lastEvent([]string{event}, "", until)
			if strings.Contains(event, ".ap1") {
				total += until.Sub(at)
			}
			until = at
		}
	}
	return total
}
