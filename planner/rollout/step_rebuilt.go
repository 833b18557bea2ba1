package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// rebuiltStep records in all other clusters that one was rebuilt, and its previous UIDs. That cluster's own state ConfigMap is written
// with its objects.
type rebuiltStep struct {
	stepBase
	planner.Successor
}

func rebuiltAction(base stepBase) action {
	if base.step.Payload.Rebuilt == nil {
		return nil
	}
	return rebuiltStep{base, *base.step.Payload.Rebuilt}
}

func (r rebuiltStep) perform(ctx context.Context) error {
	seen := r.observeAll(ctx, r.clusters())
	if err := seen.firstError(); err != nil {
		return fmt.Errorf("cannot identify the clusters: %w", err)
	}
	if now := seen.states[r.Cluster].UID; now != r.UID {
		return fmt.Errorf("cluster %s now has UID %s, but the plan expects UID %s. Check which cluster the kubeconfig context points "+
			"to, then run `quorate plan`", r.Cluster, now, r.UID)
	}
	word := regions.Rebuilt{UID: r.UID, Former: r.Former, By: r.Run, At: moment(r.Now())}
	word.At = regions.SaidAfter(regions.RebuiltNow(r.Cluster, seen.all()).At, word.At)
	if err := r.intend(r.step.Summary, seen); err != nil {
		return err
	}
	for _, cluster := range r.clusters() {
		if cluster == r.Cluster || !seen.states[cluster].Record.Exists {
			continue // its own entry does not count; a new cluster gets the entry with its objects
		}
		if err := r.Records.Update(ctx, cluster, func(record *regions.Record) error { return r.say(record, word) }); err != nil {
			return fmt.Errorf("cannot record the rebuilt cluster in the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// say fails if the state ConfigMap has meanwhile recorded yet another UID for the cluster.
func (r rebuiltStep) say(record *regions.Record, word regions.Rebuilt) error {
	if pinned := record.Clusters[r.Cluster]; pinned != "" && pinned != word.UID && !word.Replaces(pinned, word.UID) {
		return fmt.Errorf("cluster %s is now recorded with a different UID (%s) than the plan expects. Check which cluster the "+
			"kubeconfig context points to, then run `quorate plan`", r.Cluster, pinned)
	}
	record.Clusters = maps.Clone(record.Clusters)
	if record.Clusters == nil {
		record.Clusters = map[string]string{}
	}
	record.Clusters[r.Cluster] = word.UID
	keepWord(record, r.Cluster, word)
	return nil
}

// keepWord does not overwrite a newer entry.
func keepWord(r *regions.Record, cluster string, word regions.Rebuilt) {
	if regions.Outdated(word.At, r.Rebuilt[cluster].At) {
		return
	}
	r.Rebuilt = maps.Clone(r.Rebuilt)
	if r.Rebuilt == nil {
		r.Rebuilt = map[string]regions.Rebuilt{}
	}
	word.Former = slices.Clone(word.Former)
	r.Rebuilt[cluster] = word
}
