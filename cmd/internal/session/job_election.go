package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/schedules"
)

const (
	// electionTimeout outlasts a failover. If no cluster has claimed the period by then, the Job records a failure.
	electionTimeout  = 3 * time.Minute
	electionInterval = 10 * time.Second
)

// Eligibility reports whether a Job's own cluster can do its work now.
type Eligibility func(ctx context.Context, w *Clusters, observed []planner.Observation) bool

// Election is the outcome of [Session.ElectCluster].
type Election struct {
	// Record is zero unless this cluster has won, or the election has timed out.
	Record regions.JobRecord
	// Clusters and Observed are the last read before the claim.
	Clusters *Clusters
	Observed []planner.Observation
}

// ElectCluster decides which cluster's Job does the work of this period. The first eligible one that claims it in a majority of the
// reachable clusters wins. All Jobs claim the clusters in the same order, and stop at the first conflict.
func (s *Session) ElectCluster(ctx context.Context, isEligible Eligibility) (e Election, _ error) {
	deadline := s.Now().Add(electionTimeout)
	waiting := sync.OnceFunc(func() {
		s.printProgress(fmt.Sprintf("waiting up to %s for a cluster that can do the work", electionTimeout))
	})
	err := wait.PollUntilContextCancel(ctx, electionInterval, true, func(ctx context.Context) (isDecided bool, err error) {
		if e.Clusters, e.Observed, err = s.LoadAndObserve(ctx, false); err != nil {
			return false, err
		}
		if reason := e.Clusters.reasonToStandBack(e.Observed); reason != "" {
			s.printProgress(reason)
			return true, nil
		}
		switch {
		case isEligible(ctx, e.Clusters, e.Observed):
			e.Record, err = s.claimPeriod(ctx, e.Clusters, e.Observed)
		case s.Now().Before(deadline):
			waiting()
			return false, nil
		case schedules.IsRunning(s.Job.Task, planner.ReachableStates(e.Observed), s.Now()):
			s.printProgress("the Job of an earlier period is still running")
		default:
			e.Record = s.NewJobRecord()
			e.Record.IsUnclaimed = true
		}
		return true, err
	})
	return e, err
}

func (w *Clusters) reasonToStandBack(observed []planner.Observation) string {
	states := planner.ReachableStates(observed)
	for _, state := range states {
		if task := state.Schedules.Task(w.job.Task); task != nil && w.job.isTaken(task.Jobs.Of(w.job.Name)) {
			return "cluster " + task.Jobs.Of(w.job.Name).Cluster + " does the work of this period"
		}
	}
	return w.ReasonIfInactive(observed)
}

// ReasonIfInactive returns "" if the Job's cluster is a part of the deployment, and could be read.
func (w *Clusters) ReasonIfInactive(observed []planner.Observation) string {
	isOwn := func(s regions.ClusterState) bool { return s.Cluster == w.job.Cluster }
	if !slices.ContainsFunc(safety.ActiveClusters(planner.ReachableStates(observed)), isOwn) ||
		regions.IsClusterBeingRemoved(w.Topology, w.job.Cluster) {
		return "cluster " + w.job.Cluster + " cannot be read, or was fenced or removed from the deployment"
	}
	return ""
}

// isTaken is false for this cluster's own unsuccessful attempt, which the Job's next pod repeats.
func (j *Job) isTaken(r regions.JobRecord) bool {
	return r.IsClaim() && (r.Cluster != j.Cluster || r.Result == regions.JobSucceeded)
}

func (s *Session) claimPeriod(ctx context.Context, w *Clusters, observed []planner.Observation) (regions.JobRecord, error) {
	j, claim := s.Job, s.NewJobRecord()
	clusters := lists.SortedUnique(planner.ReachableClusters(observed))
	var failures []error
	for _, cluster := range clusters {
		var other regions.JobRecord
		err := w.ByName[cluster].UpdateJobRecords(ctx, j.Scope.Deployment, j.Task, func(records *regions.JobRecords) bool {
			other, *records = records.Of(j.Name), records.With(claim)
			return !j.isTaken(other)
		})
		switch {
		case j.isTaken(other):
			s.printProgress("cluster " + other.Cluster + " does the work of this period")
			return regions.JobRecord{}, nil
		case err != nil: // stopping here would leave the earlier claims without a winner
			failures = append(failures, err)
			s.printProgress(fmt.Sprintf("warning: cannot claim this period in %s: %v", cluster, err))
		}
	}
	if 2*len(failures) >= len(clusters) { // another Job may have claimed those clusters
		return regions.JobRecord{}, fmt.Errorf("cannot claim this period in a majority of the reachable clusters: %w",
			errors.Join(failures...))
	}
	return claim, context.Cause(ctx)
}

// NewJobRecord returns the record of a Job that starts now.
func (s *Session) NewJobRecord() regions.JobRecord {
	return regions.JobRecord{Job: s.Job.Name, Cluster: s.Job.Cluster, Started: s.Now().UTC().Truncate(time.Second)}
}

// RecordJob stores a Job's result, also after an interrupt. It fails only if its own cluster has not stored it.
func (s *Session) RecordJob(ctx context.Context, record regions.JobRecord, clusters []string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*recordReadTimeout)
	defer cancel()
	var ownErr error
	var group sync.WaitGroup
	for _, cluster := range clusters {
		group.Go(func() {
			clients, err := s.Job.connect(map[string]string{cluster: ""}, kube.Options{Version: s.Version, Logger: s.Log})
			if err == nil {
				err = clients[cluster].UpdateJobRecords(ctx, s.Job.Scope.Deployment, s.Job.Task, func(records *regions.JobRecords) bool {
					*records = records.With(record)
					return true
				})
			}
			if cluster == s.Job.Cluster {
				ownErr = err
			} else if err != nil {
				s.Log.WarnContext(ctx, "cannot record the Job's result", "cluster", cluster, "error", err)
			}
		})
	}
	group.Wait()
	return ownErr
}

// ResumeSchedules ends the suspension that a restored copy starts with. It returns the clusters in which it has done so.
func (s *Session) ResumeSchedules(ctx context.Context) (clusters []string, _ error) {
	w, observed, err := s.LoadAndObserve(ctx, false)
	if err == nil {
		err = w.VerifyClusterIdentities(observed)
	}
	if err != nil {
		return nil, err
	}
	for _, state := range planner.ReachableStates(observed) {
		if !state.Stored.Schedules.IsRestoredCopy {
			continue
		}
		if clusters = append(clusters, state.Cluster); !s.DryRun {
			err = errors.Join(err, stateConfigMapPort{w}.Update(ctx, state.Cluster, func(r *regions.StateConfigMap) error {
				r.Schedules.IsRestoredCopy = false
				return nil
			}))
		}
	}
	if err != nil {
		return nil, failure.WithHint(err, "fix the cause, then re-run the command")
	}
	return clusters, UnreachableError(observed)
}
