package drillprobe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/drill/writeaudit"
	"quorate.dev/quorate/regions"
)

// SupportsWriteAudit reports whether the profile has commands for test writes.
func (d Database) SupportsWriteAudit() bool { return d.Profile.Hooks.WriteAudit != nil }

// NewWriteAuditor returns an auditor that writes through the given replica or, if the profile requires it, through the current leader.
func (d Database) NewWriteAuditor(replica regions.ReplicaID) *writeaudit.Auditor {
	// Each tolerates one timed-out command that is still running. They are separate, so that hung writes cannot prevent the final read.
	writer, others, finder := d.withExecLimit(2), d.withExecLimit(2), d.withExecLimit(2)
	var reportSkippedWrites sync.Once
	var failed regions.ReplicaID // the replica in which the previous command failed
	isLeaderKnown := false
	return &writeaudit.Auditor{
		Hooks: d.Profile.Hooks.WriteAudit, Progress: d.Progress,
		Exec: func(ctx context.Context, hook profiles.Hook, argument string) (output string, err error) {
			isWrite := argument != ""
			// A read would also succeed in a previous leader, and could miss writes there.
			if d.Profile.Hooks.WriteAudit.RunsOnLeader() && (!isLeaderKnown || !isWrite) {
				if replica, err = finder.findLeader(ctx, failed); err != nil {
					isLeaderKnown = false
					return "", err
				}
			}
			runner := others
			if isWrite {
				runner = writer
			}
			output, err = runner.execHook(ctx, replica, hook, argument)
			if isLeaderKnown, failed = err == nil, (regions.ReplicaID{}); err != nil {
				failed = replica
			}
			if isWrite && errors.Is(err, errExecLimit) {
				reportSkippedWrites.Do(func() {
					fmt.Fprintf(d.Progress, "note: skipping test writes while two timed-out writes are still running in %s\n", replica)
				})
			}
			return output, err
		},
	}
}

// findLeader also queries the replicas that the drill affects, because the leader may be among them before and after the failure.
func (d Database) findLeader(ctx context.Context, suspect regions.ReplicaID) (regions.ReplicaID, error) {
	query := d.Profile.Hooks.LeadershipTransfer.Query
	client := dbclient.Client{
		Port: d.Profile.SeedPort, Timeout: max(probeTimeout, query.DeclaredTimeout()),
		Exec: func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
			result, err := d.Exec(ctx, id, argv)
			return result.Output(), err
		},
	}
	id, err := client.FindLeader(ctx, dbclient.LeaderSearch{
		Query: query, HostOf: d.advertisedHost, Suspect: suspect,
		Replicas: lists.Map(d.Topology.MemberReplicas(), func(r regions.Replica) regions.ReplicaID { return r.ID }),
	})
	if err != nil { // reports show this error on one line
		return id, errors.New(strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return id, nil
}

func (d Database) execHook(ctx context.Context, replica regions.ReplicaID, hook profiles.Hook, argument string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	argv, err := hook.CommandFor(d.advertisedHost(ctx, replica), d.Profile.SeedPort, argument)
	if err != nil {
		return "", err
	}
	result, err := d.Exec(ctx, replica, argv)
	switch {
	case err != nil && ctx.Err() == nil:
		err = drill.ProbeSkippedError{Err: err}
	case err == nil && !result.Output().Succeeded(hook):
		err = errors.New(describeExecFailure(result))
	}
	return result.Stdout, err
}
