package nameservers

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// NoLookupTool explains a permanent failure to run DNS lookups in a replica.
const NoLookupTool = "the image has neither getent nor nslookup"

const (
	// execTimeout exceeds a resolver's timeout for one DNS server: two attempts of 5 s (resolv.conf(5)).
	execTimeout    = 15 * time.Second
	notFoundGetent = 2 // getent(1): a key could not be found
	noSuchCommand  = 127
)

// replicaVantage runs lookups in the first ready replica of a cluster.
func (z Zone) replicaVantage(o planner.Observation) matrix.Vantage {
	addresses := func(q matrix.Question) bool { return q.Kind == matrix.ForAddresses } // the tools in images only resolve addresses
	v := matrix.Vantage{Kind: matrix.FromReplica, Label: "pod in " + o.Cluster, Parallel: lookupsAtOnce, Asks: addresses}
	for _, pod := range o.State.Pods {
		if pod.Up() {
			v.Label += " (" + pod.ID.Pod() + ")"
			ask := z.askReplica(pod.ID)
			v.Ask = func(ctx context.Context, q matrix.Question) ([]string, error) {
				got, err := ask(ctx, q)
				return q.SeenBy(pod.IPs, got), err
			}
			return v
		}
	}
	v.Ask = func(context.Context, matrix.Question) ([]string, error) {
		return nil, fmt.Errorf("%w: the cluster has no ready replica to run DNS lookups from", matrix.ErrCannotAsk)
	}
	return v
}

// askReplica resolves names without a shell. It prefers getent, which uses the system resolver, and falls back to nslookup.
func (z Zone) askReplica(id regions.ReplicaID) func(context.Context, matrix.Question) ([]string, error) {
	var noGetent atomic.Bool // each exec attempt costs the node as much as a small pod
	return func(ctx context.Context, q matrix.Question) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, execTimeout)
		defer cancel()
		bare := strings.TrimSuffix(q.Name, ".") // the form that the database uses
		if !noGetent.Load() {
			result, err := z.Exec(ctx, id, []string{"getent", "ahosts", bare})
			if !lacks(err, result.ExitCode) {
				return toldByGetent(result, err)
			}
			noGetent.Store(true)
		}
		result, err := z.Exec(ctx, id, []string{"nslookup", bare})
		if lacks(err, result.ExitCode) {
			return nil, fmt.Errorf("%w: %s", matrix.ErrCannotAsk, NoLookupTool)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", matrix.ErrCannotAsk, err)
		}
		return toldByNslookup(result)
	}
}

func toldByGetent(result rollout.ExecResult, err error) ([]string, error) {
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", matrix.ErrCannotAsk, err)
	case result.ExitCode == 0:
		return addressesOfGetent(result.Stdout), nil
	case result.ExitCode == notFoundGetent:
		return nil, nil
	default:
		return nil, fmt.Errorf("%w: getent exited with code %d: %s", matrix.ErrCannotAsk, result.ExitCode,
			regions.OneLine(strings.TrimSpace(result.Stderr)))
	}
}

// toldByNslookup distinguishes a nonexistent name, a failed lookup and an unreachable server by nslookup's output, because the exit code
// is the same for all three.
func toldByNslookup(result rollout.ExecResult) ([]string, error) {
	addresses, said := addressesOfNslookup(result.Stdout), result.Stdout+result.Stderr
	if result.ExitCode == 0 || len(addresses) > 0 || containsAny(said, "NXDOMAIN", "No answer", "No such", "can't resolve") {
		return addresses, nil
	}
	err := fmt.Errorf("nslookup exited with code %d: %s", result.ExitCode, strings.Join(strings.Fields(said), " "))
	if containsAny(said, "timed out", "no servers could be reached", "refused") && !strings.Contains(said, "REFUSED") {
		return nil, matrix.CannotAsk(err)
	}
	return nil, err
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// lacks recognises a shell's exit code 127, and the messages of runc ("executable file not found in $PATH") and crun ("executable file
// `getent` not found in $PATH").
func lacks(err error, code int) bool {
	if err == nil {
		return code == noSuchCommand
	}
	said := err.Error()
	return strings.Contains(said, "executable file") && strings.Contains(said, "not found")
}

// addressesOfGetent parses the output of `getent ahosts NAME`: an address and a socket type on each line.
func addressesOfGetent(text string) []string {
	var out []netip.Addr
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) > 0 {
			out = appendAddress(out, fields[0])
		}
	}
	return sortedTexts(out)
}

// addressesOfNslookup parses the output of BIND's or BusyBox's `nslookup NAME`: the server, the name, and then a line "Address: …" or
// "Address 1: …" for each address.
func addressesOfNslookup(text string) []string {
	var out []netip.Addr
	named := false
	for line := range strings.Lines(text) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), ":")
		fields := strings.Fields(value)
		switch {
		case !ok || len(fields) == 0:
		case key == "Name":
			named = true
		case named && strings.HasPrefix(key, "Address"):
			out = appendAddress(out, fields[0])
		}
	}
	return sortedTexts(out)
}

func appendAddress(out []netip.Addr, text string) []netip.Addr {
	if ip, err := netip.ParseAddr(text); err == nil {
		out = append(out, ip.Unmap())
	}
	return out
}

func sortedTexts(ips []netip.Addr) []string { return slices.Compact(texts(ips)) }
