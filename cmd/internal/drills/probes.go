// Package drillprobe probes the database and other targets during a drill, to measure downtime and detect lost writes. Start with
// [Database.DefaultProbes], [NewAddressProbe] and [Database.AuditWrites].
package drills

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/programs"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Database is the database that a drill probes.
type Database struct {
	Topology *regions.Topology
	Profile  kustomize.Profile
	// Exec runs a command in a replica.
	Exec      func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)
	Secrets   []string // removed from the environment of external commands
	Narration io.Writer
	// HostNow returns the host name by which the database knows a replica. If it is nil, the topology's name is used.
	HostNow func(context.Context, regions.ReplicaID) string
}

func (d Database) host(ctx context.Context, id regions.ReplicaID) string {
	if d.HostNow == nil {
		return planner.Host(d.Topology, id)
	}
	return d.HostNow(ctx, id)
}

// Probe is a check that a drill repeats at a fixed interval. From is the region that runs it, or empty for this machine.
type Probe struct {
	Name, From        string
	Interval, Timeout time.Duration
	Ask               drill.Question
}

// ShortestAim is the shortest recovery time that a drill can measure reliably.
const ShortestAim = 2 * time.Second

const drillTimeout = 5 * time.Second

const notInImage = 127

// replicaInterval is longer than addressProbeInterval, because an exec can use a second of CPU time in the replica.
func replicaInterval(aim time.Duration) time.Duration {
	return min(max(aim/5, 500*time.Millisecond), 2*time.Second)
}

func addressInterval(aim time.Duration) time.Duration {
	return min(max(aim/10, 200*time.Millisecond), 500*time.Millisecond)
}

// Probes returns a database probe for each region with a surviving replica, or nil if the profile defines no probe. A shorter recovery
// time objective increases the probe rate.
func (d Database) Probes(lost []regions.ReplicaID, aim time.Duration) []Probe {
	hook := d.Profile.Hooks.Serves
	if hook == nil {
		return nil
	}
	return d.probesInside(lost, aim, "the database", func(ctx context.Context, id regions.ReplicaID) []string {
		return hook.Command(d.host(ctx, id), d.Profile.SeedPort)
	})
}

const commandInside = "pod:"

// ProbesOf returns the probes for an address. pod:command runs in each region with a surviving replica; any other address is probed from
// this machine.
func (d Database) ProbesOf(lost []regions.ReplicaID, address string, aim time.Duration) ([]Probe, error) {
	command, inside := strings.CutPrefix(address, commandInside)
	if !inside {
		p, err := AddressProbe(address, aim, d.Secrets...)
		return []Probe{p}, err
	}
	argv := strings.Fields(command)
	if len(argv) == 0 {
		return nil, fmt.Errorf("%s must be followed by a command", commandInside)
	}
	return d.probesInside(lost, aim, address, func(context.Context, regions.ReplicaID) []string { return argv }), nil
}

// probesInside returns probes that run a command in one surviving replica of each region.
func (d Database) probesInside(
	lost []regions.ReplicaID, aim time.Duration, name string, argv func(context.Context, regions.ReplicaID) []string,
) []Probe {
	var out []Probe
	asked := map[string]bool{}
	for _, r := range d.Topology.Replicas() {
		if asked[r.Region] || slices.Contains(lost, r.ID) {
			continue
		}
		asked[r.Region] = true
		out = append(out, Probe{
			Name: name, From: r.Region, Interval: replicaInterval(aim), Timeout: drillTimeout,
			Ask: func(ctx context.Context, _ int) error { return d.serves(ctx, r.ID, argv(ctx, r.ID)) },
		})
	}
	return out
}

// serves distinguishes a database failure from a probe that could not run, because exec failed or the image lacks the command.
func (d Database) serves(ctx context.Context, id regions.ReplicaID, argv []string) error {
	result, err := d.Exec(ctx, id, argv)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return drill.Unasked{Err: err}
	case result.ExitCode == notInImage:
		return drill.Unasked{Err: errors.New(said(result))}
	case result.ExitCode != 0:
		return errors.New(said(result))
	}
	return nil
}

func said(result rollout.ExecResult) string {
	return cmp.Or(programs.LastLine(strings.TrimSpace(result.Stderr+result.Stdout)), fmt.Sprintf("exit code %d", result.ExitCode))
}
