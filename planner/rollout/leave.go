package rollout

import (
	"context"
	"fmt"
	"time"
)

const (
	// silence is how long a cluster may be silent before the run checks whether the others can go on without it, and
	// how long until it checks again. Most disturbances of a network are over by then.
	silence = time.Minute
	// silenceByHand replaces silence if the run only says so and goes on waiting: that stops nobody.
	silenceByHand = 10 * time.Second
)

// leave ends a wait for a cluster that has fallen silent, as soon as a new plan would make progress in the others. If a
// person has to start that plan, the wait goes on, and its messages say so.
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

// foretell adds to the message of a wait for a silent cluster how the wait ends if nothing changes, and what can be
// done meanwhile.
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
