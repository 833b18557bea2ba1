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

// client writes to and reads from etcd continuously. It connects only by DNS name.
type client struct {
	*deployment
	dir     string // holds its certificates and log
	starts  int
	process *subprocess.Process
}

// phase is what the client observed between two calls of beginPhase.
type phase struct {
	Name         string        `json:"name"`
	Acknowledged int           `json:"acknowledged"`
	Failed       int           `json:"failed"`
	FailedReads  int           `json:"failed_reads"`
	Lost         []int         `json:"lost"`
	LongestGap   time.Duration `json:"longest_gap_ns"`
	Checked      bool          `json:"checked"`
}

// client starts a client and its own DNS server, both outside the clusters.
func (d *deployment) client() *client {
	d.t.Helper()
	nameServer := d.fleet.at(d.t, "client", append([]string{tools.quorate}, d.arguments("dns", "serve", "--listen", "127.0.0.1:53")...)...)
	nameServer.WaitFor(d.t, "", d.settings.Name+".db.example.com. at ")
	c := &client{deployment: d}
	c.connects()
	d.t.Cleanup(func() {
		for _, p := range []*subprocess.Process{c.process, nameServer} {
			if !p.Ended() {
				_ = p.Signal(syscall.SIGTERM) // it may have exited in the meantime
				p.Wait()
			}
		}
	})
	return c
}

// connects starts the client, with a newly issued certificate if TLS is enabled.
func (c *client) connects() {
	c.t.Helper()
	c.starts++
	c.dir = filepath.Join(c.deployment.dir, fmt.Sprint("client-", c.starts))
	if err := os.Mkdir(c.dir, 0o700); err != nil {
		c.t.Fatal(err)
	}
	var endpoints []string
	for _, cluster := range clusterNames {
		endpoints = append(endpoints, c.scheme()+"://"+c.name(cluster)+":2379")
	}
	argv := []string{
		tools.sandbox, "witness", "write", "--dns", "127.0.0.1:53", "--endpoints", strings.Join(endpoints, ","), "--log", c.log(),
	}
	if c.settings.Secure {
		c.expect(0, "certs", "client", "witness", "--output-dir", c.dir)
		argv = append(argv, "--certificates", c.dir)
	}
	c.process = c.fleet.at(c.t, "client", argv...)
}

func (c *client) log() string { return filepath.Join(c.dir, "client.jsonl") }

func (c *client) begins(name string) {
	c.t.Helper()
	if _, err := c.fleet.run("witness", "mark", c.log(), name); err != nil {
		c.t.Fatal(err)
	}
}

// writes waits until etcd has acknowledged n more writes.
func (c *client) writes(more int) {
	c.t.Helper()
	count := func() int {
		data, err := os.ReadFile(c.log())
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
		if now := count(); now < before+more {
			return fmt.Sprintf("%d of %d more writes were acknowledged; output: %q", now-before, more, c.process.Output())
		}
		return ""
	})
}

// leaves returns the result of each phase, followed by the total.
func (c *client) leaves() []phase {
	c.t.Helper()
	if err := c.process.Signal(syscall.SIGTERM); err != nil {
		c.t.Fatal(err)
	}
	if code := c.process.Wait(); code != 0 {
		c.t.Fatalf("the client exited with %d:\n%s", code, c.process.Output())
	}
	return c.saw()
}

// saw evaluates the log of a client that has exited.
func (c *client) saw() []phase {
	c.t.Helper()
	table := subprocess.Run(c.t, c.fleet.command("witness", "judge", c.log()))
	c.t.Logf("client report:\n%s%s", table.Stdout, table.Stderr)
	var phases []phase
	judged := subprocess.Run(c.t, c.fleet.command("witness", "judge", c.log(), "--output", "json"))
	if err := json.Unmarshal([]byte(judged.Stdout), &phases); err != nil {
		c.t.Fatalf("%v: %s%s", err, judged.Stdout, judged.Stderr)
	}
	return phases
}
