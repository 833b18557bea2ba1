package kube

import (
	"errors"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

func TestLeaseTermSurvivesRenewalAndRelease(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	term := regions.Term{Epoch: 7, Quorum: regions.LockQuorum{
		Epoch: 6, Version: 2, Voters: []string{"a", "b"},
		PreviousVoters: []string{"a"},
	}}
	request := LeaseRequest{Holder: "mine", Duration: time.Minute}
	if _, err := c.AcquireLease(t.Context(), namespace, "lock", request, time.Now); err != nil {
		t.Fatal(err)
	}
	request.Term = &term
	if _, err := c.RenewLease(t.Context(), namespace, "lock", request, time.Now); err != nil {
		t.Fatal(err)
	}
	request.Term = nil // a request without a term preserves it, as do older versions
	if _, err := c.RenewLease(t.Context(), namespace, "lock", request, time.Now); err != nil {
		t.Fatal(err)
	}
	if err := c.ReleaseLease(t.Context(), namespace, "lock", "mine", time.Now); err != nil {
		t.Fatal(err)
	}
	state, err := c.AcquireLease(t.Context(), namespace, "lock", LeaseRequest{Holder: "next", Duration: time.Minute}, time.Now)
	if err != nil || state.Term == nil || state.Term.Epoch != 7 || state.Term.Quorum.Version != 2 ||
		!slices.Equal(state.Term.Quorum.PreviousVoters, []string{"a"}) {
		t.Errorf("%+v, %v", state, err)
	}
}

// Fencing invalidates earlier reads without restarting pods.
func TestFenceStatefulSet(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if err := c.FenceStatefulSet(t.Context(), namespace, "db", 3); err != nil {
		t.Errorf("a set that is not there: %v", err)
	}
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3), 3); err != nil {
		t.Fatal(err)
	}
	before := mustObserveStatefulSet(t, c, namespace)
	if err := c.FenceStatefulSet(t.Context(), namespace, "db", 3); err != nil {
		t.Fatal(err)
	}
	after := mustObserveStatefulSet(t, c, namespace)
	if after.Epoch != 3 || after.Generation != before.Generation || len(after.TemplateWriters) > 0 {
		t.Errorf("it was %+v and is %+v", before, after)
	}
	if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 1, Partition: 3},
		before.ResourceVersion); !errors.Is(err, ErrObjectChanged) {
		t.Errorf("a stale write: %v", err)
	}
	eventually(t, "an up-to-date write", func() bool { // the controller updates the status concurrently
		_, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: 1, Partition: 3},
			mustObserveStatefulSet(t, c, namespace).ResourceVersion)
		if err != nil && !errors.Is(err, ErrObjectChanged) {
			t.Fatal(err)
		}
		return err == nil
	})
	if _, err := c.ApplyStatefulSet(t.Context(), newStatefulSetManifest(namespace, 3)); err != nil {
		t.Error(err)
	}
	if got := mustObserveStatefulSet(t, c, namespace); got.Epoch != 3 {
		t.Errorf("the mark is gone: %+v", got)
	}
	var fenced *FencedError
	if err := c.FenceStatefulSet(t.Context(), namespace, "db", 2); !errors.As(err, &fenced) || fenced.Epoch != 3 {
		t.Errorf("an earlier run marks it: %v", err)
	}
}
