package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// roster reads and changes the database's member list, always through replicas that are not being added, removed or replaced.
type roster struct {
	stepBase
	alarms bool // also read which members have a corruption alarm
}

func (b stepBase) roster() roster { return roster{stepBase: b} }

func (r roster) withAlarms() roster { return roster{stepBase: r.stepBase, alarms: true} }

const memberRecheck = 500 * time.Millisecond

// lists wraps an action's constructor so that it returns nil if the profile cannot list members.
func lists(run func(stepBase) action) func(stepBase) action {
	return func(b stepBase) action {
		if b.Profile.Members.List == nil {
			return nil
		}
		return run(b)
	}
}

// witnesses returns one ready, remaining replica of every cluster. If there is none at all, as during a corruption alarm, it returns
// running ones instead.
func (r roster) witnesses(seen view) []regions.ReplicaID {
	unready := r.Profile.Members.Recovery != nil && r.noneReady(seen)
	var out []regions.ReplicaID
	for _, cluster := range r.clusters() {
		state := seen.states[cluster]
		staying := r.excused.counted(state)
		at := slices.IndexFunc(staying, func(id regions.ReplicaID) bool {
			pod := planner.FindPod(state, id)
			return pod != nil && (pod.Up() || unready && pod.Running())
		})
		if at >= 0 {
			out = append(out, staying[at])
		}
	}
	return out
}

func (r roster) noneReady(seen view) bool {
	return !slices.ContainsFunc(r.clusters(), func(cluster string) bool {
		_, found := r.excused.firstUp(seen.states[cluster])
		return found
	})
}

// read returns the member list that a majority of clusters reports. Its error is a pendingError.
func (r roster) read(ctx context.Context, seen view) (regions.DatabaseMembers, error) {
	return r.readFrom(ctx, seen, r.witnesses(seen))
}

// readElsewhere queries only the other regions, if the database has replicas there. A partitioned region may report a change that the
// others never receive.
func (r roster) readElsewhere(ctx context.Context, seen view, region string) (regions.DatabaseMembers, error) {
	home := func(id regions.ReplicaID) bool { return r.Topology.RegionOf(id.Cluster) == region }
	witnesses := r.witnesses(seen)
	if slices.ContainsFunc(r.Topology.Replicas(), func(other regions.Replica) bool { return !home(other.ID) }) {
		witnesses = slices.DeleteFunc(witnesses, home)
	}
	return r.readFrom(ctx, seen, witnesses)
}

func (r roster) readFrom(ctx context.Context, seen view, witnesses []regions.ReplicaID) (regions.DatabaseMembers, error) {
	r.alarms = r.alarms || r.noneReady(seen) // the answer of an unready member only counts if it proves a quorum
	said, errs := make([]regions.DatabaseMembers, len(witnesses)), make([]error, len(witnesses))
	group := r.Clock.Group()
	for i, id := range witnesses {
		group.Go(func() error { said[i], errs[i] = r.ask(ctx, id); return nil })
	}
	_ = group.Wait() // errors are in errs
	said = slices.DeleteFunc(said, func(m regions.DatabaseMembers) bool { return m == nil })
	members, agreed := regions.AgreedMembers(said)
	switch {
	case agreed:
		return members, nil
	case len(said) > 0:
		return nil, notYet("all clusters to report the same database members")
	case len(errs) > 0:
		return nil, notYet("the database to list its members (" + errs[0].Error() + ")")
	}
	return nil, notYet("a ready replica from which to list the database members")
}

func (r roster) ask(ctx context.Context, id regions.ReplicaID) (regions.DatabaseMembers, error) {
	how := r.Profile.Members
	if !r.alarms {
		how.Recovery = nil
	}
	watched, _ := r.fleet.look()
	return planner.QueryMembers(r.Topology, how, func(hook kustomize.Hook) (string, error) {
		result, err := r.database().runHook(ctx, id, hook)
		if err == nil && result.ExitCode != 0 {
			err = fmt.Errorf("exit code %d: %s", result.ExitCode, refusal(result))
		}
		if err != nil {
			return "", fmt.Errorf("%s: %w", id, err)
		}
		return result.Stdout, nil
	}, watched.all()...)
}

// until re-reads all clusters and the member list and calls do, until do returns neither ErrConflict nor a pendingError.
func (r roster) until(ctx context.Context, limit time.Duration, do func(context.Context, view, regions.DatabaseMembers) error) error {
	return r.untilFresh(ctx, limit, func(ctx context.Context, seen view) error {
		members, err := r.read(ctx, seen)
		if err != nil {
			return err
		}
		return do(ctx, seen, members)
	})
}

// untilFresh is pollMembers without the member list.
func (b stepBase) untilFresh(ctx context.Context, limit time.Duration, do func(context.Context, view) error) error {
	return b.waits().poll(ctx, wait{
		clusters: b.clusters(), deadline: limit, recheck: memberRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen := b.observeAll(ctx, b.clusters())
			if missing := seen.silent(b.clusters()); len(missing) > 0 {
				return missing, nil
			}
			return retryChanged(do(ctx, seen), b.step.Cluster)
		},
	})
}

func (r roster) now(ctx context.Context) (seen view, members regions.DatabaseMembers, err error) {
	err = r.until(ctx, r.timeout(), func(_ context.Context, v view, m regions.DatabaseMembers) error {
		seen, members = v, m
		return nil
	})
	return seen, members, err
}

// change runs a membership command in a remaining replica. If subject is set, {host} is its DNS name instead of that of the executing
// replica. A failure that is transient, or whose outcome is unknown, yields a pendingError.
func (r roster) change(ctx context.Context, seen view, hook kustomize.Hook, about *regions.ReplicaID, members []string) error {
	_, err := r.tell(ctx, seen, hook, about, members)
	return err
}

// tell is changeMembership that also returns the command's output.
func (r roster) tell(ctx context.Context, seen view, hook kustomize.Hook, about *regions.ReplicaID, members []string) (string, error) {
	return r.runIn(ctx, r.witnesses(seen), hook, about, members)
}

// runIn uses the first of the given replicas that accepts the command.
func (r roster) runIn(
	ctx context.Context, replicas []regions.ReplicaID, hook kustomize.Hook, about *regions.ReplicaID, members []string,
) (string, error) {
	var later error = notYet("a ready replica in which to run the membership command")
	for _, id := range replicas {
		host := r.database().dialled(id)
		if about != nil {
			host = r.database().host(*about)
		}
		argv, err := hook.CommandForAll(host, r.Profile.SeedPort, members)
		if err != nil {
			return "", err
		}
		result, err := r.database().exec(ctx, id, argv, hook.TimeoutDuration())
		switch said := result.Stderr + result.Stdout; {
		case r.lock.gone() != nil:
			return "", r.lock.gone()
		case err != nil:
			later = notYet(fmt.Sprintf("pod %s to accept the membership command (%s)", id, reason(err)))
		case result.Succeeded(hook):
			return result.Stdout, nil
		case r.Profile.Members.Later(said):
			later = notYet("the database to accept the membership change (" + refusal(result) + ")")
		default:
			return "", fmt.Errorf("the database rejected the membership command in pod %s: exit code %d: %s", id, result.ExitCode,
				refusal(result))
		}
	}
	return "", later
}

// refusal returns the last few lines of a command's output, without JSON logs. The very last line may only say that it failed.
func refusal(result answers.Output) string {
	const shown = 3
	var lines []string
	for line := range strings.Lines(cmp.Or(strings.TrimSpace(result.Stderr), result.Stdout)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '{' {
			lines = append(lines, lastLine(line))
		}
	}
	return strings.Join(lines[max(0, len(lines)-shown):], " ")
}

// given returns the current members that a membership change names. It accepts only members of the change's own replica, and dead ones
// whose address the database has dropped.
func given(members regions.DatabaseMembers, move *regions.Move) regions.DatabaseMembers {
	if move == nil {
		return nil
	}
	return slices.DeleteFunc(members.Among(move.Members), func(m regions.DatabaseMember) bool {
		return m.Replica != move.Replica && (m.Address != "" || m.Live && !m.Leaving)
	})
}

// nameless returns the dead members that have no address and that no membership change names.
func nameless(members regions.DatabaseMembers, seen view) []string {
	moves := regions.Moving(seen.all()...)
	return slices.DeleteFunc(slices.Clone(members), func(m regions.DatabaseMember) bool {
		return m.Gone || m.Live || m.Address != "" ||
			slices.ContainsFunc(moves, func(move regions.Move) bool { return slices.Contains(move.Members, m.ID) })
	}).IDs()
}

// noteMove updates a replica's entry in its cluster's state ConfigMap. change may be called several times.
func (b stepBase) noteMove(ctx context.Context, id regions.ReplicaID, kind regions.MoveKind, change func(*regions.Move)) error {
	err := b.Records.Update(ctx, id.Cluster, func(r *regions.Record) error {
		move := regions.Move{Replica: id}
		if earlier := r.MoveOf(id); earlier != nil && !earlier.Ended {
			move.Members, move.Disks = slices.Clone(earlier.Members), slices.Clone(earlier.Disks)
		}
		move.Kind = kind
		change(&move)
		r.SetMove(move)
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot record the progress of the membership change of %s/%s: %w", id.Cluster, id.Pod(), err)
	}
	return nil
}

// endMove removes a replica's entry, and applies also in the same write.
func (b stepBase) endMove(ctx context.Context, id regions.ReplicaID, also func(*regions.Record)) error {
	err := b.Records.Update(ctx, id.Cluster, func(r *regions.Record) error {
		r.EndMove(id)
		also(r)
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot record that the membership change of %s/%s is complete: %w", id.Cluster, id.Pod(), err)
	}
	return nil
}

func nothingElse(*regions.Record) {}

func joined(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// healthy returns a pendingError unless the database passes its health check now.
func (b stepBase) healthy(ctx context.Context, seen view) error {
	if !b.gate().exists() {
		return nil
	}
	if missing, _ := b.gate().ask(ctx, seen); len(missing) > 0 {
		return notYet(waitText(missing))
	}
	return nil
}
