package rollout

import (
	"context"
	"fmt"
	"time"
)

const (
	// outageCheckInterval is how long a cluster may be unreachable before the run checks whether it can continue without it, and the time
	// between such checks. Most network disruptions are shorter.
	outageCheckInterval = time.Minute
	// outageAdviceDelay is the first delay if the run only prints advice and keeps waiting.
	outageAdviceDelay = 10 * time.Second
)

// stopWaitingForUnreachableCluster ends a wait for an unreachable cluster once a new plan would make progress in the others. If the user
// has to start that plan (RunConfig.IsContinuedManually), the wait continues and its messages say so.
func (w waiter) stopWaitingForUnreachableCluster(ctx context.Context, until waitSpec) error {
	if w.run.CanContinueWithout == nil {
		return nil
	}
	timeout := outageCheckInterval
	if w.run.IsContinuedManually {
		timeout = outageAdviceDelay
	}
	cluster, err := w.run.watchCache.outages.findLongOutage(until.clusters, w.run.Now(), timeout)
	if err == nil {
		return nil
	}
	canContinue := w.run.CanContinueWithout(ctx, cluster)
	w.run.watchCache.outages.setSkippable(cluster, canContinue)
	if !canContinue || w.run.IsContinuedManually {
		return nil
	}
	return fmt.Errorf("stopped waiting for cluster %s, which has been unreachable for more than %s. You can re-run the command now, to "+
		"continue in the other clusters. Last error: %w", cluster, outageCheckInterval, err)
}

// addOutageAdvice extends the message of a wait for an unreachable cluster with its deadline and the user's options.
func (w waiter) addOutageAdvice(e *Event, until waitSpec, began time.Time) {
	unreachable, canContinue := w.run.watchCache.outages.anyUnreachable(until.clusters)
	if !unreachable {
		return
	}
	e.Until, e.CanContinueWithout = began.Add(until.timeout).UTC(), canContinue
	end := e.Until.Format(time.TimeOnly) + " UTC"
	switch {
	case canContinue:
		e.Message += ", until " + end + ". To continue without this cluster now, interrupt the run and re-run the command"
	case w.run.CanContinueWithout != nil && !w.run.IsContinuedManually:
		e.Message += ", until " + end + " at the latest. The run continues without this cluster as soon as that is safe"
	default:
		e.Message += ", until " + end + ". If the cluster is still unreachable then, the run stops; re-run the command to continue"
	}
}
