// Package drillprobe probes the database and other targets during a drill, to measure downtime and detect lost writes. Start with
// [Database.DefaultProbes], [NewAddressProbe] and [Database.NewWriteAuditor].
package drillprobe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/extcommand"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Database is the database that a drill probes.
type Database struct {
	Topology *regions.Topology
	Profile  profiles.Profile
	// Exec runs a command in a replica.
	Exec          func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)
	SecretEnvVars []string // removed from the environment of external commands
	Progress      io.Writer
	// AdvertisedHost returns the host name by which the database knows a replica. If it is nil, the topology's name is used.
	AdvertisedHost func(context.Context, regions.ReplicaID) string
	// ProbesDeletedPods is set if the drill deletes the pods in which the probes run. A failed exec then counts as downtime.
	ProbesDeletedPods bool
}

func (d Database) advertisedHost(ctx context.Context, id regions.ReplicaID) string {
	if d.AdvertisedHost == nil {
		return planner.Hostname(d.Topology, id)
	}
	return d.AdvertisedHost(ctx, id)
}

// Probe is a check that a drill repeats at a fixed interval. From is the region that runs it, or empty for this machine.
type Probe struct {
	Name, From        string
	Interval, Timeout time.Duration
	Check             drill.ProbeFunc
}

// DatabaseName is the name of the default probes.
const DatabaseName = "the database"

// MinRecoveryTimeObjective is the shortest recovery time that a drill can measure reliably.
const MinRecoveryTimeObjective = 2 * time.Second

// probeTimeout applies unless the profile declares a longer timeout.
const probeTimeout = 5 * time.Second

const exitCodeCommandNotFound = 127

// replicaProbeInterval is longer than addressProbeInterval, because an exec can use a second of CPU time in the replica.
func replicaProbeInterval(rto time.Duration) time.Duration {
	return min(max(rto/5, 500*time.Millisecond), 2*time.Second)
}

func addressProbeInterval(rto time.Duration) time.Duration {
	return min(max(rto/10, 200*time.Millisecond), 500*time.Millisecond)
}

// DefaultProbes returns a database probe for each region with a surviving replica, or nil if the profile defines no probe. A shorter
// recovery time objective increases the probe rate.
func (d Database) DefaultProbes(lost []regions.ReplicaID, rto time.Duration) []Probe {
	hook := d.Profile.Hooks.QuorumRead
	if hook == nil {
		return nil
	}
	probes := d.perRegionExecProbes(lost, rto, DatabaseName, func(ctx context.Context, id regions.ReplicaID) []string {
		return hook.Command(d.advertisedHost(ctx, id), d.Profile.SeedPort)
	})
	for i := range probes {
		probes[i].Timeout = max(probeTimeout, hook.DeclaredTimeout())
	}
	return probes
}

const podCommandPrefix = "pod:"

// ProbesForAddress returns the probes for an address. pod:command runs in each region with a surviving replica; any other address is
// probed from this machine.
func (d Database) ProbesForAddress(lost []regions.ReplicaID, address string, rto time.Duration) ([]Probe, error) {
	command, isPodCommand := strings.CutPrefix(address, podCommandPrefix)
	if !isPodCommand {
		p, err := NewAddressProbe(address, rto, d.SecretEnvVars...)
		return []Probe{p}, err
	}
	argv := strings.Fields(command)
	probes := d.perRegionExecProbes(lost, rto, address, func(context.Context, regions.ReplicaID) []string { return argv })
	return probes, ValidateAddress(address)
}

// ValidateAddress checks the form of a probe's address. It does not look for a program, which may exist only where the drill runs.
func ValidateAddress(address string) error {
	switch prefix, command, _ := strings.Cut(address, ":"); {
	case prefix != "exec" && prefix+":" != podCommandPrefix:
		_, err := NewAddressProbe(address, MinRecoveryTimeObjective)
		return err
	case strings.TrimSpace(command) == "":
		return fmt.Errorf("%s: must be followed by a command", prefix)
	}
	return nil
}

// perRegionExecProbes returns probes that run a command in one surviving replica of each region.
func (d Database) perRegionExecProbes(
	lost []regions.ReplicaID, rto time.Duration, name string, argv func(context.Context, regions.ReplicaID) []string,
) []Probe {
	var out []Probe
	covered := map[string]bool{}
	for _, r := range d.Topology.MemberReplicas() {
		if covered[r.Region] || slices.Contains(lost, r.ID) {
			continue
		}
		covered[r.Region] = true
		interval := replicaProbeInterval(rto)
		limited := d.withExecLimit(int(probeTimeout/interval) + 2) // a longer declared timeout must not raise the load on the replica
		out = append(out, Probe{
			Name: name, From: r.Region, Interval: interval, Timeout: probeTimeout,
			Check: func(ctx context.Context, _ int) error { return limited.probeReplica(ctx, r.ID, argv(ctx, r.ID)) },
		})
	}
	return out
}

// probeReplica distinguishes a database failure from a probe that could not run, because exec failed or the image lacks the command.
func (d Database) probeReplica(ctx context.Context, id regions.ReplicaID, argv []string) error {
	result, err := d.Exec(ctx, id, argv)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && d.ProbesDeletedPods && !errors.Is(err, errExecLimit):
		return err
	case err != nil:
		return drill.ProbeSkippedError{Err: err}
	case result.ExitCode == exitCodeCommandNotFound:
		return drill.ProbeSkippedError{Err: errors.New(describeExecFailure(result))}
	case result.ExitCode != 0:
		return errors.New(describeExecFailure(result))
	}
	return nil
}

func describeExecFailure(result rollout.ExecResult) string {
	return cmp.Or(extcommand.LastLine(strings.TrimSpace(result.Stderr+result.Stdout)), fmt.Sprintf("exit code %d", result.ExitCode))
}
