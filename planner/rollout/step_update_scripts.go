package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

const (
	// minMountTimeout covers the kubelet's default sync period and its cache of ConfigMaps.
	minMountTimeout = 3 * time.Minute
	// scriptsHealthTimeout is how long a replica that was healthy may fail the health check with new scripts.
	scriptsHealthTimeout = time.Minute
	// scriptsEvidenceTimeout is how long a failing leader query or health check is retried. A sick database then receives the scripts.
	scriptsEvidenceTimeout = 30 * time.Second
	scriptsPollInterval    = 2 * time.Second
)

// updateScriptsStep updates the ConfigMap with the profile's scripts in one cluster at a time. It waits only for the end of a pause.
type updateScriptsStep struct{ stepBase }

func newUpdateScriptsAction(b stepBase) stepAction {
	if b.run.Profile.Scripts == nil {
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
	// unknown lists the evidence that was missing before the update.
	unknown []string
}

// scriptsFailure is why new scripts are not kept.
type scriptsFailure struct{ error }

func (s updateScriptsStep) performStep(ctx context.Context) error {
	var untested []scriptsUpdate // they keep their previous files until another cluster has passed
	for remaining, hasPassed := s.step.Payload.Peers, false; len(remaining) > 0; {
		u, err := s.updateNextCluster(ctx, remaining)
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

// updateNextCluster writes the desired files together with the previous ones.
func (s updateScriptsStep) updateNextCluster(ctx context.Context, remaining []string) (u scriptsUpdate, err error) {
	var retryUntil time.Time
	err = s.recoveryGuard().runWhenSafe(ctx, nil, func(ctx context.Context, seen clusterSnapshot) (err error) {
		if u, err = s.prepareUpdate(ctx, seen, s.nextCluster(ctx, seen, remaining)); err != nil || u.previous == nil {
			return err
		}
		retryUntil = cmp.Or(retryUntil, s.run.Now().Add(min(scriptsEvidenceTimeout, s.waitTimeout()/2)))
		if len(u.unknown) > 0 {
			unknown := texts.SafeLine(strings.Join(u.unknown, "; "))
			if len(u.running) > 0 && s.run.Now().Before(retryUntil) {
				return pendingError("the database's state before updating the scripts (" + unknown + ")")
			}
			event := s.run.newStepEvent(EventNote, s.step, "updating the scripts in "+u.cluster+" with fewer checks: "+unknown+
				". Run `quorate status` afterwards")
			event.Code = "scripts-partly-checked"
			s.run.emitEvent(event)
		}
		return s.write(ctx, u, "update", scripts.FilesOf(u.object).WithPrevious(*u.previous))
	})
	return u, err
}

// nextCluster prefers a cluster whose update was interrupted, then one in which the scripts can be tested. The leader's is last.
func (s updateScriptsStep) nextCluster(ctx context.Context, seen clusterSnapshot, remaining []string) (u scriptsUpdate) {
	var leader regions.ReplicaID
	if s.run.Profile.Hooks.LeadershipTransfer != nil && len(remaining) > 1 {
		if leader = s.databaseClient().client().SelectLeader(ctx, s.run.Profile, seen.sortedStates(), nil).Leader; leader.Cluster == "" {
			u.unknown = []string{"no leader is known, so its cluster may not be the last"}
		}
	}
	rank := func(cluster string) int {
		live, _ := s.run.ConfigMaps.ConfigMap(ctx, cluster, scripts.Name(s.run.Topology, s.run.Profile.Scripts)) // prepareUpdate reports it
		switch {
		case live[scripts.PreviousKey] != "":
			return -1
		case cluster == leader.Cluster:
			return 2
		}
		return 1 - min(1, len(s.databaseClient().client().RunningPods(seen.states[cluster])))
	}
	u.cluster = slices.MinFunc(remaining, func(a, b string) int { return rank(a) - rank(b) })
	return u
}

// prepareUpdate reads the cluster's state before the update. An interrupted update keeps the state that it has stored.
func (s updateScriptsStep) prepareUpdate(ctx context.Context, seen clusterSnapshot, u scriptsUpdate) (scriptsUpdate, error) {
	spec, db, cluster := s.run.Profile.Scripts, s.databaseClient().client(), u.cluster
	u.object = scripts.Find(s.run.Topology, spec, s.run.Desired[cluster])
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
		} else if seen.replica(pod.ID).IsUp() {
			return u, pendingChecksumsError(pod.ID, err)
		}
	}
	if u.previous != nil { // the new files may be why they have stopped
		u.previous.Healthy = lists.Filter(u.previous.Healthy, func(id regions.ReplicaID) bool { return id.Cluster == cluster })
		u.running = append(lists.Difference(u.running, u.previous.Healthy), u.previous.Healthy...)
	}
	if u.previous == nil && !maps.Equal(scripts.FilesOf(u.object), live) {
		healthy, problem, isKnown := s.healthyReplicas(ctx, seen, cluster)
		u.previous = &scripts.Previous{Files: live, Healthy: healthy}
		if !isKnown {
			u.unknown = append(u.unknown, "the health check already fails in every replica, so it cannot detect broken scripts: "+problem)
		}
	}
	return u, nil
}

func pendingChecksumsError(id regions.ReplicaID, cause error) error {
	return pendingError(id.String() + " to list its scripts (retrying after an error: " + texts.SafeLine(cause.Error()) + ")")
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
func (s updateScriptsStep) healthyReplicas(ctx context.Context, seen clusterSnapshot, cluster string) (
	healthy []regions.ReplicaID, problem string, isKnown bool,
) {
	in := s.newCollector().Collect(ctx, s.plannerInput(seen), s.run.plan, evidence.Health)
	result := in.Evidence[evidence.Health]
	if in.Health.FailsEverywhere || result.Status != evidence.Known && result.Status != evidence.Unsupported {
		return nil, cmp.Or(in.Health.Problem, result.Cause), false
	}
	ready := lists.Filter(planner.ExpectedMembers(seen.states[cluster]), func(id regions.ReplicaID) bool { return seen.replica(id).IsUp() })
	return lists.Difference(ready, in.Health.Unhealthy), cmp.Or(in.Health.Problem, "its pod is not ready"), true
}

// test returns a scriptsFailure if the new files must not stay.
func (s updateScriptsStep) test(ctx context.Context, u scriptsUpdate) error {
	if len(u.running) == 0 {
		s.emitNote("no replica in " + u.cluster + " is running, so the scripts are not tested there")
		return nil
	}
	err := s.waitForFiles(ctx, u, scripts.FilesOf(u.object), s.selfTest)
	passed := "their self-test"
	if err == nil && u.previous != nil && len(u.previous.Healthy) > 0 {
		err, passed = s.waitUntilHealthy(ctx, u), passed+" and the health check"
	}
	if errors.As(err, new(waitTimeoutError)) {
		return scriptsFailure{err}
	}
	if err == nil {
		s.emitNote("the scripts have passed " + passed + " in " + u.cluster)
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
			return pendingError(id.String() + " to test its scripts (retrying after an error: " + texts.SafeLine(err.Error()) + ")")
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
			healthy, problem, _ := s.healthyReplicas(ctx, seen, u.cluster)
			if worse := lists.Difference(u.previous.Healthy, healthy); len(worse) > 0 {
				return []string{joinReplicaIDs(worse) + " to be as healthy as before (" + texts.SafeLine(problem) + ")"}, nil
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
		Message: "the new scripts do not work in " + failed.cluster + ": " + texts.SafeLine(cause.Error()),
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
			"their ConfigMap, and re-run the command"
		if s.waitForFiles(ctx, failed, failed.previous.Files, func(context.Context, regions.ReplicaID) error { return nil }) != nil {
			refusal.Hint += ". The pods may not have the restored files yet"
		}
	}
	return &CheckError{Refusals: []planner.Refusal{refusal}}
}
