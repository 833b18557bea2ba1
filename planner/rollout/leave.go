package rollout

import (
	"context"
	"fmt"
	"time"
)

const (
	// silence is how long a cluster may be unreachable before the run checks whether it can continue without it, and the time between
	// such checks. Most network disruptions are shorter.
	silence = time.Minute
	// silenceByHand is the first delay if the run only prints advice and keeps waiting.
	silenceByHand = 10 * time.Second
)

// leave ends a wait for an unreachable cluster once a new plan would make progress in the others. If the user has to start that plan
// (RunConfig.ByHand), the wait continues and its messages say so.
func (w waits) leave(ctx context.Context, until wait) error {
	if w.GoesOn == nil {
		return nil
	}
	patience := silence
	if w.ByHand {
		patience = silenceByHand
	}
	cluster, err := w.fleet.outages.lasting(until.clusters, w.Now(), patience)
	if err == nil {
		return nil
	}
	without := w.GoesOn(ctx, cluster)
	w.fleet.outages.found(cluster, without)
	if !without || w.ByHand {
		return nil
	}
	return fmt.Errorf("stopped waiting for cluster %s, which has been unreachable for more than %s. The remaining steps can run without "+
		"that cluster. Last error: %w", cluster, silence, err)
}

// foretell extends the message of a wait for an unreachable cluster with its deadline and the user's options.
func (w waits) foretell(e *Event, until wait, began time.Time) {
	silent, without := w.fleet.outages.among(until.clusters)
	if !silent {
		return
	}
	e.Until, e.Without = began.Add(until.deadline).UTC(), without
	end := e.Until.Format(time.TimeOnly) + " UTC"
	switch {
	case without:
		e.Message += ", until " + end + ". To continue without this cluster now, interrupt the run and re-run the command"
	case w.GoesOn != nil && !w.ByHand:
		e.Message += ", until " + end + " at the latest. The run continues without this cluster as soon as that is safe"
	default:
		e.Message += ", until " + end + ". If the cluster is still unreachable then, the run stops; re-run the command to continue"
	}
}
