package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/evidence"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/scripts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	// minMountTimeout covers the kubelet's default sync period and its cache of ConfigMaps.
	minMountTimeout = 3 * time.Minute
	// scriptsHealthTimeout is how long a replica that was healthy may fail the health check with new scripts.
	scriptsHealthTimeout = time.Minute
	scriptsPollInterval  = 2 * time.Second
)

// updateScriptsStep updates the ConfigMap with the profile's scripts in one cluster at a time. It waits only for the end of a pause.
type updateScriptsStep struct{ stepBase }

func newUpdateScriptsAction(b stepBase) stepAction {
	if b.run.Profile.Scripts == nil || b.run.ConfigMaps == nil {
		return nil
	}
	return updateScriptsStep{b}
}

// scriptsUpdate is the update in one cluster.
type scriptsUpdate struct {
	cluster string
	object  map[string]any
	// previous is nil if another program has written the desired files.
	previous *scripts.Previous
	// running are the replicas in which a command could run before the update. Only they are tested.
	running []regions.ReplicaID
}

// scriptsFailure is why new scripts are not kept.
type scriptsFailure struct{ error }

func (s updateScriptsStep) performStep(ctx context.Context) error {
	var untested []scriptsUpdate // they keep their previous files until another cluster has passed
	for remaining, hasPassed := s.step.Payload.Peers, false; len(remaining) > 0; {
		var u scriptsUpdate
		err := s.recoveryGuard().runWhenSafe(ctx, nil, func(ctx context.Context, seen clusterSnapshot) (err error) {
			u, err = s.beginUpdate(ctx, seen, s.nextCluster(ctx, seen, remaining))
			return err
		})
		if err != nil {
			return err
		}
		remaining, untested = lists.Difference(remaining, []string{u.cluster}), append(untested, u)
		if err := s.test(ctx, u); errors.As(err, new(scriptsFailure)) {
			return s.restore(ctx, untested, err)
		} else if err != nil {
			return err
		}
		if hasPassed = hasPassed || len(u.running) > 0; hasPassed || len(remaining) == 0 {
			if err := s.keep(ctx, untested); err != nil {
				return err
			}
			untested = nil
		}
	}
	return nil
}

// nextCluster prefers a cluster whose update was interrupted, then one in which the scripts can be tested. The leader's is last.
func (s updateScriptsStep) nextCluster(ctx context.Context, seen clusterSnapshot, remaining []string) string {
	var leader regions.ReplicaID
	if s.run.Profile.Hooks.Handover != nil {
		leader = s.databaseClient().client().SelectLeader(ctx, s.run.Profile, seen.sortedStates(), nil).Leader
	}
	rank := func(cluster string) int {
		live, _ := s.run.ConfigMaps.ConfigMap(ctx, cluster, scripts.Name(s.run.Topology, s.run.Profile.Scripts)) // beginUpdate reports it
		switch {
		case live[scripts.PreviousKey] != "":
			return -1
		case cluster == leader.Cluster:
			return 2
		}
		return 1 - min(1, len(s.databaseClient().client().RunningPods(seen.states[cluster])))
	}
	return slices.MinFunc(remaining, func(a, b string) int { return rank(a) - rank(b) })
}

// beginUpdate writes the desired files together with the previous ones. An interrupted update keeps those that it has stored.
func (s updateScriptsStep) beginUpdate(ctx context.Context, seen clusterSnapshot, cluster string) (scriptsUpdate, error) {
	spec, db := s.run.Profile.Scripts, s.databaseClient().client()
	u := scriptsUpdate{cluster: cluster, object: scripts.Find(s.run.Topology, spec, s.run.Desired[cluster])}
	name := scripts.Name(s.run.Topology, spec)
	live, err := s.run.ConfigMaps.ConfigMap(ctx, cluster, name)
	if err != nil {
		return u, fmt.Errorf("cannot read ConfigMap %s in %s: %w", name, cluster, err)
	}
	if u.previous, err = scripts.ReadPrevious(live); err != nil {
		return u, fmt.Errorf("cannot resume the update of ConfigMap %s in %s: %w. Delete that key, then re-run the command", name,
			cluster, err)
	}
	for _, pod := range db.RunningPods(seen.states[cluster]) {
		if _, err := db.ScriptChecksums(ctx, spec, pod); err == nil {
			u.running = append(u.running, pod.ID)
		} else if isReady(seen, pod.ID) {
			return u, pendingChecksumsError(pod.ID, err)
		}
	}
	if u.previous != nil { // the new files may be why they have stopped
		u.previous.Healthy = lists.Filter(u.previous.Healthy, func(id regions.ReplicaID) bool { return id.Cluster == cluster })
		u.running = append(lists.Difference(u.running, u.previous.Healthy), u.previous.Healthy...)
	}
	desired := scripts.FilesOf(u.object)
	if u.previous == nil && maps.Equal(desired, live) {
		return u, nil
	}
	if u.previous == nil {
		healthy, _ := s.healthyReplicas(ctx, seen, cluster)
		u.previous = &scripts.Previous{Files: live, Healthy: healthy}
	}
	return u, s.write(ctx, u, "update", desired.WithPrevious(*u.previous))
}

func pendingChecksumsError(id regions.ReplicaID, cause error) error {
	return pendingError(id.String() + " to list its scripts (retrying after an error: " + regions.SafeLine(cause.Error()) + ")")
}

func (s updateScriptsStep) write(ctx context.Context, u scriptsUpdate, verb string, files scripts.Files) error {
	if err := s.journalIntent(ctx, verb+" the scripts in "+u.cluster, clusterSnapshot{}); err != nil {
		return err
	}
	inCluster := s.stepBase
	inCluster.step.Cluster = u.cluster
	return applyStep{inCluster}.applyObject(ctx, files.In(u.object))
}

// healthyReplicas returns the cluster's ready replicas in which the health check finds no fault, and the first problem that it finds.
func (s updateScriptsStep) healthyReplicas(ctx context.Context, seen clusterSnapshot, cluster string) ([]regions.ReplicaID, string) {
	in := s.newCollector().Collect(ctx, s.plannerInput(seen), s.run.plan, evidence.Health)
	result := in.Evidence[evidence.Health]
	if in.Health.FailsEverywhere || result.Status != evidence.Known && result.Status != evidence.Unsupported {
		return nil, cmp.Or(in.Health.Problem, result.Cause)
	}
	ready := lists.Filter(planner.ExpectedReplicas(seen.states[cluster]), func(id regions.ReplicaID) bool { return isReady(seen, id) })
	return lists.Difference(ready, in.Health.Unhealthy), cmp.Or(in.Health.Problem, "its pod is not ready")
}

// test returns a scriptsFailure if the new files must not stay.
func (s updateScriptsStep) test(ctx context.Context, u scriptsUpdate) error {
	if len(u.running) == 0 {
		s.emitNote("no replica in " + u.cluster + " is running, so the scripts are not tested there")
		return nil
	}
	err := s.waitForFiles(ctx, u, scripts.FilesOf(u.object), s.selfTest)
	if err == nil && u.previous != nil && len(u.previous.Healthy) > 0 {
		err = s.waitUntilHealthy(ctx, u)
	}
	if errors.As(err, new(waitTimeoutError)) {
		return scriptsFailure{err}
	}
	if err == nil {
		s.emitNote("the scripts have passed their test in " + u.cluster)
	}
	return err
}

// waitForFiles calls then in each running replica once it has the files. It does not wait for a sick replica that has stopped.
func (s updateScriptsStep) waitForFiles(ctx context.Context, u scriptsUpdate, files scripts.Files,
	then func(context.Context, regions.ReplicaID) error,
) error {
	db, waiting := s.databaseClient().client(), u.running
	return s.waiter().pollUntil(ctx, waitSpec{
		timeout: max(s.waitTimeout(), minMountTimeout), pollInterval: scriptsPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := s.run.observeAll(ctx, []string{u.cluster})
			for err == nil && len(waiting) > 0 {
				id, pod := waiting[0], db.PodOf(seen.states[u.cluster], waiting[0])
				sums, failed := db.ScriptChecksums(ctx, s.run.Profile.Scripts, pod)
				switch wasHealthy := u.previous != nil && slices.Contains(u.previous.Healthy, id); {
				case failed != nil && !wasHealthy && !slices.Contains(db.RunningPods(seen.states[u.cluster]), pod):
				case failed != nil:
					err = pendingChecksumsError(id, failed)
				case !files.AreMounted(sums):
					return []string{"the kubelet to update the scripts of " + id.String()}, nil
				default:
					err = then(ctx, id)
				}
				if err == nil {
					waiting = waiting[1:]
				}
			}
			return pendingIfRetryable(err, u.cluster)
		},
	})
}

// selfTest tries twice, because the container of a sick replica may exit during the command.
func (s updateScriptsStep) selfTest(ctx context.Context, id regions.ReplicaID) (failure error) {
	hook := s.run.Profile.Scripts.SelfTest
	for range 2 {
		result, err := s.databaseClient().runHook(ctx, id, hook)
		if err != nil {
			return pendingError(id.String() + " to test its scripts (retrying after an error: " + regions.SafeLine(err.Error()) + ")")
		}
		if result.Succeeded(hook) {
			return nil
		}
		failure = scriptsFailure{fmt.Errorf("their self-test in %s exits with code %d: %s", id, result.ExitCode,
			lastLine(cmp.Or(result.Stderr, result.Stdout)))}
	}
	return failure
}

func (s updateScriptsStep) waitUntilHealthy(ctx context.Context, u scriptsUpdate) error {
	return s.waiter().pollUntil(ctx, waitSpec{
		timeout: scriptsHealthTimeout, pollInterval: scriptsPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := s.run.observeAll(ctx, s.run.activeClusters())
			if err != nil {
				return nil, err
			}
			healthy, problem := s.healthyReplicas(ctx, seen, u.cluster)
			if worse := lists.Difference(u.previous.Healthy, healthy); len(worse) > 0 {
				return []string{joinReplicaIDs(worse) + " to be as healthy as before (" + regions.SafeLine(problem) + ")"}, nil
			}
			return nil, nil
		},
	})
}

// keep deletes the previous files.
func (s updateScriptsStep) keep(ctx context.Context, updates []scriptsUpdate) error {
	for _, u := range updates {
		if u.previous == nil {
			continue
		}
		if err := s.write(ctx, u, "keep", scripts.FilesOf(u.object)); err != nil {
			return err
		}
	}
	return nil
}

// restore returns the error of the run. The last update is the one that failed.
func (s updateScriptsStep) restore(ctx context.Context, updates []scriptsUpdate, cause error) error {
	failed := updates[len(updates)-1]
	refusal := planner.Refusal{
		Code: "scripts-failed", Cluster: failed.cluster, Step: s.step.ID,
		Message: "the new scripts do not work in " + failed.cluster + ": " + regions.SafeLine(cause.Error()),
		Hint: "quorate did not write them, so it cannot restore the previous ones. Revert the commit that changed them, and wait for " +
			"the sync",
	}
	for _, u := range lists.Filter(updates, func(u scriptsUpdate) bool { return u.previous != nil }) {
		if err := s.write(ctx, u, "restore", u.previous.Files); err != nil {
			return errors.Join(errors.New(refusal.Message), err)
		}
	}
	if failed.previous != nil {
		refusal.Hint = "the previous scripts are restored there, and no further cluster was changed. Correct the scripts or any patch of " +
			"their ConfigMap, or keep using the previous version of quorate"
		if s.waitForFiles(ctx, failed, failed.previous.Files, func(context.Context, regions.ReplicaID) error { return nil }) != nil {
			refusal.Hint += ". The pods may not have the restored files yet"
		}
	}
	return &CheckError{Refusals: []planner.Refusal{refusal}}
}
