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

// The recipes of the guide write from us1, during a switchover, the silent loss of the next primary's region, and that of their proxies.
func TestPostgresDrivers(t *testing.T) {
	d := newPostgresDeployment(t, "bank")
	d.useEndpoints()
	d.writeTopology(func(s *topologySettings) { s.Revision, s.FailoverTimeout = 2, "20s" })
	d.install()
	d.sql("create database shop")
	d.runInShell(`quorate sql -- -d shop -c "create role web login password 'secret'; create table commits (n bigint);
		grant all on commits to web"`)
	d.addDistances("100mbit")
	drivers, inPods := d.startDrivers("us1"), d.startWritersInPods()
	writeAgain := func() {
		t.Helper()
		since := time.Now()
		for name, driver := range drivers {
			eventually(t, name+" commits", func() string {
				assert.Assert(t, !driver.HasExited(), "%s has exited: %s", name, driver.Output())
				if times, _ := commitsOf(driver); len(times) < 20 || times[len(times)-20].Before(since) {
					return "its output is: " + driver.Output()
				}
				return ""
			})
		}
	}
	disrupt := func(what string, do func()) {
		t.Helper()
		began := time.Now()
		do()
		writeAgain()
		stopped, resumed := longestGap(began, inPods...)
		report := fmt.Sprintf("%s: the database paused for %.1fs", what, resumed.Sub(stopped).Seconds())
		for _, name := range slices.Sorted(maps.Keys(drivers)) {
			_, own := longestGap(began, drivers[name])
			report += fmt.Sprintf("; %s resumed %.1fs later", name, own.Sub(resumed).Seconds())
		}
		t.Log(report)
	}

	writeAgain()
	disrupt("switchover", func() { d.mustRunAndLog("switchover", "ap-south", "--auto-approve") })
	disrupt("silent loss", func() { d.isolate("ap1") })
	lost := time.Now()
	d.loseProxiesSilently("us1")
	writeAgain()
	for _, name := range slices.Sorted(maps.Keys(drivers)) {
		stopped, resumed := longestGap(lost, drivers[name])
		t.Logf("loss of the proxies: %s paused for %.1fs", name, resumed.Sub(stopped).Seconds())
	}

	acknowledged := map[string][]string{}
	for name, driver := range drivers {
		_, acknowledged[name] = commitsOf(driver)
		failures := regexp.MustCompile(`(?m)^failed .*`).FindAllString(driver.Output(), -1)
		isRepeated := func(a, b string) bool { return slices.Equal(strings.Fields(a)[2:], strings.Fields(b)[2:]) }
		t.Logf("the errors of %s:\n%s", name, strings.Join(slices.CompactFunc(failures, isRepeated), "\n"))
	}
	stored := strings.Fields(d.mustRunInPod(d.primaryCluster(), "psql -U postgres -d shop -Atc 'table commits'"))
	for name, numbers := range acknowledged {
		assert.Check(t, len(lists.Difference(numbers, stored)) == 0, "%s has lost %v", name, lists.Difference(numbers, stored))
	}
}

// loseProxiesSilently replaces a cluster's proxies. As if their node had failed, the clients are not told that the connections have ended.
func (d *postgresDeployment) loseProxiesSilently(cluster string) {
	const proxies = "--selector=app.kubernetes.io/component=proxy"
	addresses := strings.Fields(d.mustKubectl(cluster, "get", "pods", proxies, "-o", "jsonpath={.items[*].status.podIP}"))
	nft := func(command string) {
		d.sandbox.mustRunSandboxCLI(d.t, "run", "--at", cluster+"-n0", "--", "nft", command)
	}
	nft("add table ip lost; add chain ip lost in { type filter hook input priority 0; }; add rule ip lost in ip saddr { " +
		strings.Join(addresses, ", ") + " } drop")
	d.t.Cleanup(func() { nft("delete table ip lost") })
	d.mustKubectl(cluster, "delete", "pods", proxies, "--now")
}

// buildDrivers returns a copy of testdata/drivers that has the program pgx/client.
func buildDrivers(t *testing.T) string {
	dir := t.TempDir()
	assert.NilError(t, os.CopyFS(dir, os.DirFS("testdata/drivers")))
	_, err := subprocess.Output(exec.CommandContext(t.Context(), "go", "-C", filepath.Join(dir, "pgx"), "build", "-o", "client", "."))
	assert.NilError(t, err)
	return dir
}

// startDrivers runs the programs of testdata/drivers on a cluster's node.
func (d *postgresDeployment) startDrivers(cluster string) map[string]*subprocess.Process {
	t, dir, rootfs, guide := d.t, buildDrivers(d.t), debianRoot(d.t, "clients"), mustReadFile(d.t, endpointsGuide)
	recipe := func(start string) string {
		found := regexp.MustCompile("(?s)```\\w+\n(" + regexp.QuoteMeta(start) + ".*?)\n```").FindStringSubmatch(guide)
		assert.Assert(t, found != nil, "the guide has no block that starts with %q", start)
		return found[1]
	}
	d.expectExit(0, "certs", "client", "web", "--output-dir", filepath.Join(dir, "certs"))
	for file, text := range map[string]string{
		"resolv.conf": "nameserver " + d.clusterDNS(cluster) + "\nsearch cluster.local\noptions ndots:5\n", "users": `"web" "secret"`,
		"pgbouncer.ini": recipe("[databases]") + "\nlisten_addr = 127.0.0.1\nunix_socket_dir =\npool_mode = transaction\n" +
			"auth_type = scram-sha-256\nauth_file = users\nuser = nobody\n",
	} {
		assert.NilError(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
	}
	assert.NilError(t, exec.CommandContext(t.Context(), "chmod", "-R", "a+rX", dir).Run())
	const inImage = `mount --bind "$1" "$0/mnt"; mount --bind "$1/resolv.conf" "$0/etc/resolv.conf"; mount --rbind /dev "$0/dev"
		mount -t proc proc "$0/proc"; shift; exec chroot "$0" env -C /mnt -i PATH=/usr/bin:/usr/sbin PGPASSWORD=secret "$@"`
	start := func(argv ...string) *subprocess.Process {
		p := d.sandbox.startOnExternalHost(t, cluster+"-n0", append([]string{"unshare", "--mount", "sh", "-ec", inImage, rootfs, dir},
			argv...)...)
		t.Cleanup(func() { _ = p.Signal(syscall.SIGTERM) }) // it may have exited
		return p
	}
	start("pgbouncer", "pgbouncer.ini")
	return map[string]*subprocess.Process{
		"libpq":         start("python3", "libpq.py", recipe("postgresql://"), "1000000"),
		"pgx":           start("pgx/client", recipe("postgres://"), "2000000"),
		"JDBC":          start("java", "-cp", "/usr/share/java/postgresql.jar", "Jdbc.java", recipe("jdbc:"), "3000000"),
		"node-postgres": start("node", "node.js", recipe("const pool"), "4000000"),
		"PgBouncer":     start("python3", "libpq.py", "postgresql://web@127.0.0.1:6432/shop", "5000000"),
	}
}

// startWritersInPods shows when the database itself accepts commits. Only the writer in the primary's pod succeeds.
func (d *postgresDeployment) startWritersInPods() []*subprocess.Process {
	return lists.Map(d.clusters(), func(cluster string) *subprocess.Process {
		return subprocess.Start(d.t, exec.Command(binaryPaths.kubectl, "--kubeconfig", d.sandbox.kubeconfig, "--context", cluster, "exec",
			"-n", d.settings.Name, d.firstPodName(), "--", "python3", "-c", mustReadFile(d.t, "testdata/drivers/libpq.py"),
			"user=postgres dbname=shop", "0"))
	})
}

func commitsOf(driver *subprocess.Process) (times []time.Time, numbers []string) {
	for _, found := range regexp.MustCompile(`(?m)^committed (\d+) (\d+)\n`).FindAllStringSubmatch(driver.Output(), -1) {
		milliseconds, _ := strconv.ParseInt(found[1], 10, 64) // only digits
		times, numbers = append(times, time.UnixMilli(milliseconds)), append(numbers, found[2])
	}
	return times, numbers
}

// longestGap returns the longest time without a commit of any writer that ends after since.
func longestGap(since time.Time, writers ...*subprocess.Process) (from, to time.Time) {
	times := lists.FlatMap(writers, func(p *subprocess.Process) []time.Time { times, _ := commitsOf(p); return times })
	slices.SortFunc(times, time.Time.Compare)
	for i := 1; i < len(times); i++ {
		if times[i].After(since) && times[i].Sub(times[i-1]) > to.Sub(from) {
			from, to = times[i-1], times[i]
		}
	}
	return from, to
}
