package containers

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// workloadClient writes to and reads from etcd continuously. It connects only by DNS name.
type workloadClient struct {
	*etcdDeployment
	dir     string // holds its certificates and log
	starts  int
	flags   []string // of `sandbox witness write`
	process *subprocess.Process
}

// phaseResult is what the client observed between two calls of beginPhase.
type phaseResult struct {
	Name         string        `json:"name"`
	Acknowledged int           `json:"acknowledged"`
	Failed       int           `json:"failed"`
	FailedReads  int           `json:"failed_reads"`
	Lost         []int         `json:"lost"`
	LongestGap   time.Duration `json:"longest_gap_ns"`
	Checked      bool          `json:"checked"`
}

// startWorkload starts a client and its own DNS server, both outside the clusters.
func (d *etcdDeployment) startWorkload(flags ...string) *workloadClient {
	d.t.Helper()
	dnsServer := d.sandbox.startOnExternalHost(d.t, "client", append([]string{binaryPaths.quorate}, d.quorateArgs("dns", "serve",
		"--listen", "127.0.0.1:53")...)...)
	dnsServer.WaitForOutput(d.t, "", d.settings.Name+".db.example.com. at ")
	c := &workloadClient{etcdDeployment: d, flags: flags}
	c.startProcess()
	d.t.Cleanup(func() {
		for _, p := range []*subprocess.Process{c.process, dnsServer} {
			if !p.HasExited() {
				_ = p.Signal(syscall.SIGTERM) // it may have exited in the meantime
				p.Wait()
			}
		}
	})
	return c
}

// startProcess starts the client, with a newly issued certificate if TLS is enabled.
func (c *workloadClient) startProcess() {
	c.t.Helper()
	c.starts++
	c.dir = filepath.Join(c.etcdDeployment.dir, fmt.Sprint("client-", c.starts))
	if err := os.Mkdir(c.dir, 0o700); err != nil {
		c.t.Fatal(err)
	}
	var endpoints []string
	for _, cluster := range clusterNames {
		endpoints = append(endpoints, c.urlScheme()+"://"+c.firstReplicaDNSName(cluster)+":2379")
	}
	argv := []string{
		binaryPaths.sandbox, "witness", "write", "--dns", "127.0.0.1:53", "--endpoints", strings.Join(endpoints, ","), "--log", c.logPath(),
		"--pause", "50ms", // the default rate takes half a CPU
	}
	if c.settings.Secure {
		c.expectExit(0, "certs", "client", "witness", "--output-dir", c.dir)
		argv = append(argv, "--certificates", c.dir)
	}
	c.process = c.sandbox.startOnExternalHost(c.t, "client", append(argv, c.flags...)...)
}

func (c *workloadClient) logPath() string { return filepath.Join(c.dir, "client.jsonl") }

func (c *workloadClient) beginPhase(name string) {
	c.t.Helper()
	if _, err := c.sandbox.runSandboxCLI("witness", "mark", c.logPath(), name); err != nil {
		c.t.Fatal(err)
	}
}

// waitForWrites waits until etcd has acknowledged n more writes.
func (c *workloadClient) waitForWrites(n int) {
	c.t.Helper()
	count := func() int {
		data, err := os.ReadFile(c.logPath())
		if err != nil && !os.IsNotExist(err) {
			c.t.Fatal(err)
		}
		acknowledged := 0
		for line := range strings.Lines(string(data)) {
			if strings.Contains(line, `"op":"write"`) && !strings.Contains(line, `"error"`) {
				acknowledged++
			}
		}
		return acknowledged
	}
	before := count()
	eventually(c.t, "the client has written more", func() string {
		if c.process.HasExited() {
			c.t.Fatalf("the client has exited: %s", c.process.Output())
		}
		if now := count(); now < before+n {
			return fmt.Sprintf("%d of %d more writes were acknowledged; output: %q", now-before, n, c.process.Output())
		}
		return ""
	})
}

// stopAndCollectResults returns the result of each phase, followed by the total.
func (c *workloadClient) stopAndCollectResults() []phaseResult {
	c.t.Helper()
	if err := c.process.Signal(syscall.SIGTERM); err != nil {
		c.t.Fatal(err)
	}
	if code := c.process.Wait(); code != 0 {
		c.t.Fatalf("the client exited with %d:\n%s", code, c.process.Output())
	}
	return c.readResults()
}

// readResults evaluates the log of a client that has exited.
func (c *workloadClient) readResults() []phaseResult {
	c.t.Helper()
	table := subprocess.Run(c.t, c.sandbox.sandboxCommand("witness", "judge", c.logPath()))
	c.t.Logf("client report:\n%s%s", table.Stdout, table.Stderr)
	var phases []phaseResult
	judged := subprocess.Run(c.t, c.sandbox.sandboxCommand("witness", "judge", c.logPath(), "--output", "json"))
	if err := json.Unmarshal([]byte(judged.Stdout), &phases); err != nil {
		c.t.Fatalf("%v: %s%s", err, judged.Stdout, judged.Stderr)
	}
	return phases
}
