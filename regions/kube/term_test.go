package kube

import (
	"errors"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

func TestTermOfALease(t *testing.T) {
	t.Parallel()
	c, namespace := sandboxCluster(t)
	term := regions.Term{Epoch: 7, Electorate: regions.Electorate{Epoch: 6, Version: 2, Voters: []string{"a", "b"}, Former: []string{"a"}}}
	mine := LeaseRequest{Holder: "mine", Duration: time.Minute}
	if _, err := c.AcquireLease(t.Context(), namespace, "lock", mine, time.Now); err != nil {
		t.Fatal(err)
	}
	mine.Term = &term
	if _, err := c.RenewLease(t.Context(), namespace, "lock", mine, time.Now); err != nil {
		t.Fatal(err)
	}
	mine.Term = nil // a request without a term preserves it, as do older versions
	if _, err := c.RenewLease(t.Context(), namespace, "lock", mine, time.Now); err != nil {
		t.Fatal(err)
	}
	if err := c.ReleaseLease(t.Context(), namespace, "lock", "mine", time.Now); err != nil {
		t.Fatal(err)
	}
	state, err := c.AcquireLease(t.Context(), namespace, "lock", LeaseRequest{Holder: "next", Duration: time.Minute}, time.Now)
	if err != nil || state.Term == nil || state.Term.Epoch != 7 || state.Term.Electorate.Version != 2 ||
		!slices.Equal(state.Term.Electorate.Former, []string{"a"}) {
		t.Errorf("%+v, %v", state, err)
	}
}

// Fencing invalidates earlier reads without restarting pods.
func TestMarkStatefulSet(t *testing.T) {
	t.Parallel()
	c, namespace := sandboxCluster(t)
	if err := c.MarkStatefulSet(t.Context(), namespace, "db", 3); err != nil {
		t.Errorf("a set that is not there: %v", err)
	}
	if err := c.InstallStatefulSet(t.Context(), database(namespace, 3), 3); err != nil {
		t.Fatal(err)
	}
	before := observeSet(t, c, namespace)
	if err := c.MarkStatefulSet(t.Context(), namespace, "db", 3); err != nil {
		t.Fatal(err)
	}
	after := observeSet(t, c, namespace)
	if after.Epoch != 3 || after.Generation != before.Generation || len(after.TemplateWriters) > 0 {
		t.Errorf("it was %+v and is %+v", before, after)
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 1, Partition: 3},
		before.ResourceVersion); !errors.Is(err, ErrChanged) {
		t.Errorf("a stale write: %v", err)
	}
	eventually(t, "an up-to-date write", func() bool { // the controller updates the status concurrently
		_, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 1, Partition: 3},
			observeSet(t, c, namespace).ResourceVersion)
		if err != nil && !errors.Is(err, ErrChanged) {
			t.Fatal(err)
		}
		return err == nil
	})
	if _, err := c.ApplyStatefulSet(t.Context(), database(namespace, 3)); err != nil {
		t.Error(err)
	}
	if got := observeSet(t, c, namespace); got.Epoch != 3 {
		t.Errorf("the mark is gone: %+v", got)
	}
	var overtaken *Overtaken
	if err := c.MarkStatefulSet(t.Context(), namespace, "db", 2); !errors.As(err, &overtaken) || overtaken.Epoch != 3 {
		t.Errorf("an earlier run marks it: %v", err)
	}
}
