package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/dns/dnstest/servers"
)

// nameServer controls a child process that runs runChildDNSServer.
type nameServer struct {
	command *exec.Cmd
	in      io.WriteCloser
	out     *bufio.Scanner
	address string
	heap    int64
}

// nameServer starts the child process and waits until it serves all names.
func (b *bench) nameServer(ctx context.Context, replicas int) (*nameServer, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	a := &nameServer{command: exec.CommandContext(ctx, self, "-serve-names", strconv.Itoa(replicas))}
	a.command.Stderr = b.narration
	if a.in, err = a.command.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := a.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	a.out = bufio.NewScanner(out)
	if err := a.command.Start(); err != nil {
		return nil, err
	}
	if _, err := fmt.Sscan(a.line(), &a.address, &a.heap); err != nil {
		return nil, errors.Join(fmt.Errorf("serve %d DNS names: %w", replicas, err), a.end())
	}
	return a, nil
}

func (a *nameServer) line() string {
	a.out.Scan()
	return a.out.Text()
}

// move returns how long the server takes to resolve a pod's new address.
func (a *nameServer) move() (took time.Duration, err error) {
	if _, err = fmt.Fprintln(a.in); err == nil {
		_, err = fmt.Sscan(a.line(), (*int64)(&took))
	}
	return took, err
}

func (a *nameServer) end() error {
	return errors.Join(a.in.Close(), a.command.Wait())
}

// Parameters of the load test, which queries the servers in turn for several rounds.
const (
	servedNames  = 1000
	loadRounds   = 3
	loadFor      = "3"
	loadClients  = "8"   // sockets
	loadInFlight = "100" // outstanding queries
)

// load compares quorate's queries per second with other DNS servers that serve the same zone.
func load(ctx context.Context, b *bench) (_ []row, err error) {
	queries, err := b.write("queries", queriesFor(servedNames))
	if err != nil {
		return nil, err
	}
	ours, err := b.nameServer(ctx, servedNames)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, ours.end()) }()
	asked := []target{{name: "quorate", address: ours.address}}
	for _, kind := range []servers.Kind{servers.CoreDNS, servers.BIND, servers.Knot, servers.NSD} {
		server, err := b.launch(ctx, kind, servers.Config{Zone: namesZone, Records: zoneLines(servedNames), Workers: runtime.NumCPU()})
		if err != nil {
			return nil, err
		}
		defer server.Stop() //nolint:errcheck // the run's own directory and process end anyway
		asked = append(asked, target{name: string(kind), address: server.Address})
	}
	for range loadRounds {
		for i := range asked {
			rate, err := b.perform(ctx, asked[i].address, queries)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", asked[i].name, err)
			}
			asked[i].rates = append(asked[i].rates, rate)
		}
	}
	return []row{loadRow(asked)}, nil
}

// target is a DNS server under load.
type target struct {
	name, address string
	rates         []float64 // queries per second
}

func (t target) rate() float64 {
	sorted := slices.Sorted(slices.Values(t.rates))
	return sorted[len(sorted)/2]
}

// loadRow compares the first target with the others. The ratio is to the second, which is CoreDNS.
func loadRow(asked []target) row {
	var others []string
	for _, t := range asked[1:] {
		others = append(others, fmt.Sprintf("%s %s", t.name, thousands(t.rate())))
	}
	return row{
		what: fmt.Sprintf("DNS queries per second, %d names (dnsperf)", servedNames), ours: thousands(asked[0].rate()),
		against: strings.Join(others, ", "), ratio: fmt.Sprintf("%.1f × CoreDNS", asked[0].rate()/asked[1].rate()), aim: "≥ 2 × CoreDNS",
	}
}

func thousands(rate float64) string {
	const thousand = 1000
	return fmt.Sprintf("%.0f k", rate/thousand)
}

func (b *bench) launch(ctx context.Context, kind servers.Kind, cfg servers.Config) (*servers.Server, error) {
	if kind == servers.CoreDNS && os.Getenv(servers.CoreDNSVariable) == "" {
		out, err := b.exec(ctx, b.sandbox, "build", "--containers", "--print-path")
		if err != nil {
			return nil, err
		}
		if err := os.Setenv(servers.CoreDNSVariable, filepath.Join(strings.TrimSpace(out.stdout), "coredns")); err != nil {
			return nil, err
		}
	}
	dir, err := os.MkdirTemp(b.dir, string(kind))
	if err != nil {
		return nil, err
	}
	server, err := servers.Launch(ctx, dir, kind, cfg)
	if err != nil {
		return nil, fmt.Errorf("%w (install the DNS servers with `.ci/packages names`, and build CoreDNS with `make "+
			"container-binaries`)", err)
	}
	return server, nil
}

// nobody is the number of existing names per query for a nonexistent name.
const nobody = 20

// queriesFor returns dnsperf's input: a query for every replica, and some for nonexistent names.
func queriesFor(replicas int) string {
	var text strings.Builder
	for i := range replicas {
		fmt.Fprintf(&text, "%s A\n", replicaName(i))
		if i%nobody == 0 {
			fmt.Fprintf(&text, "nobody-%d.%s.%s A\n", i, namesCluster, namesZone)
		}
	}
	return text.String()
}

func zoneLines(replicas int) []string {
	lines := make([]string, replicas)
	for i := range lines {
		lines[i] = fmt.Sprintf("%s-%d.%s %d A %s", namesDeployment, i, namesCluster, namesTTL, namesAddress(i, 0))
	}
	return lines
}

// perform puts a server under load and returns its queries per second.
func (b *bench) perform(ctx context.Context, address, queries string) (float64, error) {
	host, port, _ := strings.Cut(address, ":")
	f, err := b.exec(ctx, "dnsperf", "-s", host, "-p", port, "-d", queries, "-l", loadFor, "-c", loadClients, "-q", loadInFlight)
	if err != nil {
		return 0, err
	}
	return performed(f.stdout)
}

// performed returns the queries per second. It fails if the response codes show that the server answered incorrectly.
func performed(report string) (float64, error) {
	codes := regexp.MustCompile(`Response codes: +NOERROR \d+ \((\d+)\.\d+%\), NXDOMAIN \d+ \((\d+)\.\d+%\)\s*\n`).FindStringSubmatch(report)
	rate := regexp.MustCompile(`Queries per second: +([0-9.]+)`).FindStringSubmatch(report)
	const found, missing = "95", "4" // percent: 50 of 1,050 queries are for nonexistent names
	if codes == nil || rate == nil || codes[1] != found || codes[2] != missing {
		return 0, fmt.Errorf("dnsperf reported unexpected response codes; expected %s %% NOERROR and %s %% NXDOMAIN:\n"+
			"%s", found, missing, report)
	}
	return strconv.ParseFloat(rate[1], 64)
}

// manyNames measures the memory use and update latency of a very large DNS zone.
func manyNames(ctx context.Context, b *bench) ([]row, error) {
	const replicas, times = 100_000, 9
	a, err := b.nameServer(ctx, replicas)
	if err != nil {
		return nil, err
	}
	all, err := repeat(times, a.move)
	if err := errors.Join(err, a.end()); err != nil {
		return nil, err
	}
	return []row{{
		what: "DNS server with 100,000 names: heap, update latency",
		ours: megabytes(a.heap) + ", " + milliseconds(median(all)),
	}}, nil
}
