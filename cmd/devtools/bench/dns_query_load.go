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

// dnsServerProcess controls a child process that runs runChildDNSServer.
type dnsServerProcess struct {
	command   *exec.Cmd
	in        io.WriteCloser
	out       *bufio.Scanner
	address   string
	heapBytes int64
}

// startDNSServerProcess starts the child process and waits until it serves all names.
func (b *benchRun) startDNSServerProcess(ctx context.Context, replicas int) (*dnsServerProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	a := &dnsServerProcess{command: exec.CommandContext(ctx, self, "-serve-names", strconv.Itoa(replicas))}
	a.command.Stderr = b.progress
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
	if _, err := fmt.Sscan(a.readLine(), &a.address, &a.heapBytes); err != nil {
		return nil, errors.Join(fmt.Errorf("serve %d DNS names: %w", replicas, err), a.stop())
	}
	return a, nil
}

func (a *dnsServerProcess) readLine() string {
	a.out.Scan()
	return a.out.Text()
}

// measureAddressChange returns how long the server takes to resolve a pod's new address.
func (a *dnsServerProcess) measureAddressChange() (elapsed time.Duration, err error) {
	if _, err = fmt.Fprintln(a.in); err == nil {
		_, err = fmt.Sscan(a.readLine(), (*int64)(&elapsed))
	}
	return elapsed, err
}

func (a *dnsServerProcess) stop() error {
	return errors.Join(a.in.Close(), a.command.Wait())
}

// Parameters of the load test, which queries the servers in turn for several rounds.
const (
	servedNameCount     = 1000
	loadRounds          = 3
	loadDurationSeconds = "3"
	loadClients         = "8"   // sockets
	loadInFlight        = "100" // outstanding queries
)

// benchmarkDNSQueryRate compares quorate's queries per second with other DNS servers that serve the same zone.
func benchmarkDNSQueryRate(ctx context.Context, b *benchRun) (_ []resultRow, err error) {
	queries, err := b.writeTempFile("queries", dnsperfQueries(servedNameCount))
	if err != nil {
		return nil, err
	}
	ours, err := b.startDNSServerProcess(ctx, servedNameCount)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, ours.stop()) }()
	targets := []loadTarget{{name: "quorate", address: ours.address}}
	for _, kind := range []servers.Kind{servers.CoreDNS, servers.BIND, servers.Knot, servers.NSD} {
		server, err := b.launchThirdPartyDNSServer(ctx, kind, servers.Config{
			Zone: dnsZone, Records: zoneFileLines(servedNameCount),
			Workers: runtime.NumCPU(),
		})
		if err != nil {
			return nil, err
		}
		defer server.Stop() //nolint:errcheck // best-effort cleanup
		targets = append(targets, loadTarget{name: string(kind), address: server.Address})
	}
	for range loadRounds {
		for i := range targets {
			rate, err := b.runDNSPerf(ctx, targets[i].address, queries)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", targets[i].name, err)
			}
			targets[i].rates = append(targets[i].rates, rate)
		}
	}
	return []resultRow{queryRateRow(targets)}, nil
}

// loadTarget is a DNS server under load.
type loadTarget struct {
	name, address string
	rates         []float64 // queries per second
}

func (t loadTarget) medianQueryRate() float64 {
	sorted := slices.Sorted(slices.Values(t.rates))
	return sorted[len(sorted)/2]
}

// queryRateRow compares the first target with the others. The ratio is to the second, which is CoreDNS.
func queryRateRow(targets []loadTarget) resultRow {
	var others []string
	for _, t := range targets[1:] {
		others = append(others, fmt.Sprintf("%s %s", t.name, formatThousands(t.medianQueryRate())))
	}
	return resultRow{
		name:     fmt.Sprintf("DNS queries per second, %d names (dnsperf)", servedNameCount),
		result:   formatThousands(targets[0].medianQueryRate()),
		baseline: strings.Join(others, ", "), ratio: fmt.Sprintf("%.1f × CoreDNS",
			targets[0].medianQueryRate()/targets[1].medianQueryRate()), target: "≥ 2 × CoreDNS",
	}
}

func formatThousands(rate float64) string {
	const thousand = 1000
	return fmt.Sprintf("%.0f k", rate/thousand)
}

func (b *benchRun) launchThirdPartyDNSServer(ctx context.Context, kind servers.Kind, cfg servers.Config) (*servers.Server, error) {
	if kind == servers.CoreDNS && os.Getenv(servers.CoreDNSEnvVar) == "" {
		out, err := b.runCommand(ctx, b.sandbox, "build", "--containers", "--print-path")
		if err != nil {
			return nil, err
		}
		if err := os.Setenv(servers.CoreDNSEnvVar, filepath.Join(strings.TrimSpace(out.stdout), "coredns")); err != nil {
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

// nxdomainQueryInterval is the number of existing names per query for a nonexistent name.
const nxdomainQueryInterval = 20

// dnsperfQueries returns dnsperf's input: a query for every replica, and some for nonexistent names.
func dnsperfQueries(replicas int) string {
	var text strings.Builder
	for i := range replicas {
		fmt.Fprintf(&text, "%s A\n", replicaDNSName(i))
		if i%nxdomainQueryInterval == 0 {
			fmt.Fprintf(&text, "nobody-%d.%s.%s A\n", i, dnsCluster, dnsZone)
		}
	}
	return text.String()
}

func zoneFileLines(replicas int) []string {
	lines := make([]string, replicas)
	for i := range lines {
		lines[i] = fmt.Sprintf("%s-%d.%s %d A %s", dnsDeployment, i, dnsCluster, dnsTTLSeconds, replicaAddress(i, 0))
	}
	return lines
}

// runDNSPerf puts a server under load and returns its queries per second.
func (b *benchRun) runDNSPerf(ctx context.Context, address, queries string) (float64, error) {
	host, port, _ := strings.Cut(address, ":")
	f, err := b.runCommand(ctx, "dnsperf", "-s", host, "-p", port, "-d", queries, "-l", loadDurationSeconds, "-c", loadClients, "-q",
		loadInFlight)
	if err != nil {
		return 0, err
	}
	return parseDNSPerfReport(f.stdout)
}

// parseDNSPerfReport returns the queries per second. It fails if the response codes show that the server answered incorrectly.
func parseDNSPerfReport(report string) (float64, error) {
	codes := regexp.MustCompile(`Response codes: +NOERROR \d+ \((\d+)\.\d+%\), NXDOMAIN \d+ \((\d+)\.\d+%\)\s*\n`).FindStringSubmatch(report)
	rate := regexp.MustCompile(`Queries per second: +([0-9.]+)`).FindStringSubmatch(report)
	const found, missing = "95", "4" // percent: 50 of 1,050 queries are for nonexistent names
	if codes == nil || rate == nil || codes[1] != found || codes[2] != missing {
		return 0, fmt.Errorf("dnsperf reported unexpected response codes; expected %s %% NOERROR and %s %% NXDOMAIN:\n"+
			"%s", found, missing, report)
	}
	return strconv.ParseFloat(rate[1], 64)
}

// benchmarkLargeDNSZone measures the memory use and update latency of a very large DNS zone.
func benchmarkLargeDNSZone(ctx context.Context, b *benchRun) ([]resultRow, error) {
	const replicas, rounds = 100_000, 9
	a, err := b.startDNSServerProcess(ctx, replicas)
	if err != nil {
		return nil, err
	}
	all, err := measureRepeatedly(rounds, a.measureAddressChange)
	if err := errors.Join(err, a.stop()); err != nil {
		return nil, err
	}
	return []resultRow{{
		name:   "DNS server with 100,000 names: heap, update latency",
		result: formatMegabytes(a.heapBytes) + ", " + formatMilliseconds(medianDuration(all)),
	}}, nil
}
