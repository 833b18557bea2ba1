// Package drills asks a database, and whatever else is named, for as long as a drill lasts. A drill is there to show how
// long there was no answer, and which writes are gone.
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

// Database is the database that is asked while a drill lasts, with everything that has to be known about it.
type Database struct {
	Topology *regions.Topology
	Profile  kustomize.Profile
	// Exec runs a command in a replica.
	Exec      func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)
	Secrets   []string // the environment variables that programs of others do not get
	Narration io.Writer
	// HostNow finds out under which name the database knows a replica; nil: that of the topology.
	HostNow func(context.Context, regions.ReplicaID) string
}

func (d Database) host(ctx context.Context, id regions.ReplicaID) string {
	if d.HostNow == nil {
		return planner.Host(d.Topology, id)
	}
	return d.HostNow(ctx, id)
}

// Probe is one question of a drill, and who asks it.
type Probe struct {
	Name, From        string
	Interval, Timeout time.Duration
	Ask               drill.Question
}

// ShortestAim is the shortest time to recover that a drill can tell from a longer one.
const ShortestAim = 2 * time.Second

// drillTimeout is how long an answer may take.
const drillTimeout = 5 * time.Second

// notInImage is the exit code of a command that the image does not have.
const notInImage = 127

// replicaInterval is how often a replica is asked: a command in it takes up to a second of processor time, a connection next to none.
func replicaInterval(aim time.Duration) time.Duration {
	return min(max(aim/5, 500*time.Millisecond), 2*time.Second)
}

func addressInterval(aim time.Duration) time.Duration {
	return min(max(aim/10, 200*time.Millisecond), 500*time.Millisecond)
}

// Probes returns questions to the database itself. They are asked in a replica of every region that keeps one, and more
// often for a shorter time to recover. There are none if the profile knows no question.
func (d Database) Probes(lost []regions.ReplicaID, aim time.Duration) []Probe {
	hook := d.Profile.Hooks.Serves
	if hook == nil {
		return nil
	}
	return d.probesInside(lost, aim, "the database", func(ctx context.Context, id regions.ReplicaID) []string {
		return hook.Command(d.host(ctx, id), d.Profile.SeedPort)
	})
}

// commandInside begins an address that is a command for replicas.
const commandInside = "pod:"

// ProbesOf returns the questions to an address: pod:command is run in a replica of every region that stays, and any other
// address is asked from this machine.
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

// probesInside returns questions that run a command in a replica of every region that keeps one.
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

// serves tells an answer of the database from a cluster that lets nobody ask, and from an image without the command.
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

// said returns why a command in a replica failed.
func said(result rollout.ExecResult) string {
	return cmp.Or(programs.LastLine(strings.TrimSpace(result.Stderr+result.Stdout)), fmt.Sprintf("exit code %d", result.ExitCode))
}
