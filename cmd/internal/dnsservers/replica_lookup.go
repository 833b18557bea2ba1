package dnsservers

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// ReasonNoLookupTool explains a permanent failure to run DNS lookups in a replica.
const ReasonNoLookupTool = "the image has neither getent nor nslookup"

const (
	// execTimeout exceeds a resolver's timeout for one DNS server: two attempts of 5 s (resolv.conf(5)).
	execTimeout             = 15 * time.Second
	exitCodeGetentNotFound  = 2 // getent(1): a key could not be found
	exitCodeCommandNotFound = 127
)

// replicaVantagePoint runs lookups in the first ready replica of a cluster.
func (z DeploymentDNS) replicaVantagePoint(o planner.Observation) matrix.VantagePoint {
	isAddressQuery := func(q matrix.Question) bool { return q.Kind == matrix.KindAddress } // the tools in images only resolve addresses
	v := matrix.VantagePoint{
		Kind: matrix.FromReplica, Label: "pod in " + o.Cluster, Parallel: maxConcurrentPodQueries,
		Applies: isAddressQuery,
	}
	if z.Topology.InClusterDNSServer() != nil {
		v.Viewer = o.Cluster
	}
	for _, pod := range o.State.Pods {
		if pod.IsUp() {
			v.Label += " (" + pod.ID.Pod() + ")"
			lookup := z.replicaLookupFunc(pod.ID)
			v.Query = func(ctx context.Context, q matrix.Question) ([]string, error) {
				got, err := lookup(ctx, q)
				return q.AddFilteredAddresses(pod.IPs, got), err
			}
			return v
		}
	}
	v.Query = func(context.Context, matrix.Question) ([]string, error) {
		return nil, fmt.Errorf("%w: the cluster has no ready replica to run DNS lookups from", matrix.ErrQueryFailed)
	}
	return v
}

// replicaLookupFunc resolves names without a shell. It prefers getent, which uses the system resolver, and falls back to nslookup.
func (z DeploymentDNS) replicaLookupFunc(id regions.ReplicaID) func(context.Context, matrix.Question) ([]string, error) {
	var noGetent atomic.Bool // each exec attempt costs the node as much as a small pod
	return func(ctx context.Context, q matrix.Question) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, execTimeout)
		defer cancel()
		bare := strings.TrimSuffix(q.Name, ".") // the form that the database uses
		if !noGetent.Load() {
			result, err := z.Exec(ctx, id, []string{"getent", "ahosts", bare})
			if !isCommandMissing(err, result.ExitCode) {
				return interpretGetentResult(result, err)
			}
			noGetent.Store(true)
		}
		result, err := z.Exec(ctx, id, []string{"nslookup", bare})
		if isCommandMissing(err, result.ExitCode) {
			return nil, fmt.Errorf("%w: %s", matrix.ErrQueryFailed, ReasonNoLookupTool)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", matrix.ErrQueryFailed, err)
		}
		return interpretNslookupResult(result)
	}
}

func interpretGetentResult(result rollout.ExecResult, err error) ([]string, error) {
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", matrix.ErrQueryFailed, err)
	case result.ExitCode == 0:
		return parseGetentAddresses(result.Stdout), nil
	case result.ExitCode == exitCodeGetentNotFound:
		return nil, nil
	default:
		return nil, fmt.Errorf("%w: getent exited with code %d: %s", matrix.ErrQueryFailed, result.ExitCode,
			texts.SafeLine(strings.TrimSpace(result.Stderr)))
	}
}

// interpretNslookupResult distinguishes a nonexistent name, a failed lookup and an unreachable server by nslookup's output, because the
// exit code is the same for all three.
func interpretNslookupResult(result rollout.ExecResult) ([]string, error) {
	addresses, output := parseNslookupAddresses(result.Stdout), result.Stdout+result.Stderr
	if result.ExitCode == 0 || len(addresses) > 0 || containsAny(output, "NXDOMAIN", "No answer", "No such", "can't resolve") {
		return addresses, nil
	}
	err := fmt.Errorf("nslookup exited with code %d: %s", result.ExitCode, strings.Join(strings.Fields(output), " "))
	if containsAny(output, "timed out", "no servers could be reached", "refused") && !strings.Contains(output, "REFUSED") {
		return nil, matrix.WrapQueryFailed(err)
	}
	return nil, err
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// isCommandMissing recognises a shell's exit code 127, and the messages of runc ("executable file not found in $PATH") and crun
// ("executable file `getent` not found in $PATH").
func isCommandMissing(err error, code int) bool {
	if err == nil {
		return code == exitCodeCommandNotFound
	}
	output := err.Error()
	return strings.Contains(output, "executable file") && strings.Contains(output, "not found")
}

// parseGetentAddresses parses the output of `getent ahosts NAME`: an address and a socket type on each line.
func parseGetentAddresses(text string) []string {
	var out []netip.Addr
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) > 0 {
			out = appendIfValidAddress(out, fields[0])
		}
	}
	return uniqueAddressStrings(out)
}

// parseNslookupAddresses parses the output of BIND's or BusyBox's `nslookup NAME`: the server, the name, and then a line "Address: …" or
// "Address 1: …" for each address.
func parseNslookupAddresses(text string) []string {
	var out []netip.Addr
	afterName := false
	for line := range strings.Lines(text) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), ":")
		fields := strings.Fields(value)
		switch {
		case !ok || len(fields) == 0:
		case key == "Name":
			afterName = true
		case afterName && strings.HasPrefix(key, "Address"):
			out = appendIfValidAddress(out, fields[0])
		}
	}
	return uniqueAddressStrings(out)
}

func appendIfValidAddress(out []netip.Addr, text string) []netip.Addr {
	if ip, err := netip.ParseAddr(text); err == nil {
		out = append(out, ip.Unmap())
	}
	return out
}

func uniqueAddressStrings(ips []netip.Addr) []string {
	return slices.Compact(sortedAddressStrings(ips))
}
