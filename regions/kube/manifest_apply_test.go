package kube

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

func TestApplyAndDelete(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	object := newConfigMapManifest(namespace, "cm", map[string]any{"a": "1"})
	opts := ApplyOptions{Manager: ManagerQuorate}
	for _, changed := range []bool{true, false} {
		applied, err := c.Apply(t.Context(), object, opts)
		if err != nil || applied.Changed != changed || applied.ResourceVersion == "" {
			t.Errorf("%+v, %v; want changed %v", applied, err, changed)
		}
	}
	foreign := newConfigMapManifest(namespace, "cm", map[string]any{"a": "2"})
	for _, takeOver := range []bool{false, true} { // TakeOver does not permit overwriting a different value
		_, err := c.Apply(t.Context(), foreign, ApplyOptions{Manager: "other", TakeOver: takeOver})
		var conflict *FieldConflictError
		if !errors.As(err, &conflict) || !slices.Equal(conflict.Fields,
			[]regions.FieldConflict{{Manager: ManagerQuorate, Field: ".data.a"}}) {
			t.Errorf("take over %v: %v", takeOver, err)
		}
	}
	ref := regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: namespace, Name: "cm"}
	for range 2 { // deleting is idempotent
		if err := c.Delete(t.Context(), ref); err != nil {
			t.Error(err)
		}
	}
	ref.Kind = "PersistentVolumeClaim"
	var protected *ProtectedKindError
	if err := c.Delete(t.Context(), ref); !errors.As(err, &protected) {
		t.Errorf("%v, want Kept", err)
	}
	if _, err := c.Apply(t.Context(), newStatefulSetManifest(namespace, 1), opts); err == nil {
		t.Error("a StatefulSet was applied without splitting its field managers")
	}
}

func TestConcurrentStateUpdates(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if record, err := c.ReadState(t.Context(), namespace, "bank"); err != nil || record.Exists {
		t.Fatalf("%+v, %v", record, err)
	}
	var writers sync.WaitGroup
	names := []string{"f", "a", "e", "b", "d", "c"}
	for _, name := range names {
		writers.Go(func() {
			err := c.UpdateState(t.Context(), namespace, "bank", func(r *regions.StateConfigMap) error {
				r.Inventory = append(r.Inventory, regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: namespace, Name: name})
				r.Clusters[name] = "uid-" + name
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	record, err := c.ReadState(t.Context(), namespace, "bank")
	if err != nil || !record.Exists || len(record.Clusters) != len(names) {
		t.Fatalf("%+v, %v", record, err)
	}
	if len(record.Inventory) != len(names) || !slices.IsSortedFunc(record.Inventory, regions.ObjectRef.Compare) {
		t.Errorf("%v", record.Inventory)
	}
	refusal := errors.New("no")
	err = c.UpdateState(t.Context(), namespace, "bank", func(r *regions.StateConfigMap) error {
		r.Database.ClusterID = "x"
		return refusal
	})
	if !errors.Is(err, refusal) {
		t.Error(err)
	}
	if again, err := c.ReadState(t.Context(), namespace, "bank"); err != nil || again.Database.ClusterID != "" {
		t.Errorf("a refused edit was written: %+v, %v", again, err)
	}
}

func TestLeaseTakeover(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	clock := time.Now()
	now := func() time.Time { return clock }
	first := LeaseRequest{Holder: "run-1", Info: "host a, quorate apply", Duration: 30 * time.Second}
	second := LeaseRequest{Holder: "run-2", Info: "host b", Duration: 30 * time.Second}
	acquire := func(r LeaseRequest) (regions.LeaseState, error) {
		return c.AcquireLease(t.Context(), namespace, "quorate-bank", r, now)
	}
	if state, err := acquire(first); err != nil || state.Transitions != 1 || state.Holder != "run-1" || state.HolderInfo != first.Info {
		t.Fatalf("%+v, %v", state, err)
	}
	wantHeld := func() {
		t.Helper()
		_, err := acquire(second)
		var held *LeaseHeldError
		if !errors.As(err, &held) || held.Holder != "run-1" || held.Info != first.Info {
			t.Fatalf("%v, want Held", err)
		}
		if remaining := held.Expires.Sub(clock); remaining <= 0 || remaining > 30*time.Second {
			t.Errorf("the Lease expires in %s", remaining)
		}
	}
	wantHeld()
	clock = clock.Add(29 * time.Second)
	wantHeld()
	if _, err := c.RenewLease(t.Context(), namespace, "quorate-bank", first, now); err != nil {
		t.Fatal(err)
	}
	clock = clock.Add(29 * time.Second) // unchanged for only 29 s
	wantHeld()
	clock = clock.Add(29 * time.Second)
	wantHeld()
	clock = clock.Add(time.Second)
	if state, err := acquire(second); err != nil || state.Transitions != 2 || state.Holder != "run-2" {
		t.Fatalf("%+v, %v", state, err)
	}
	third := LeaseRequest{Holder: "run-3", Duration: 30 * time.Second, Ended: "run-1"}
	if _, err := acquire(third); err == nil {
		t.Fatal("a Lease was taken from a run that is alive")
	}
	third.Ended = "run-2"
	if state, err := acquire(third); err != nil || state.Transitions != 3 || state.Holder != "run-3" {
		t.Fatalf("%+v, %v", state, err)
	}
}

func TestReleaseLease(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	request := LeaseRequest{Holder: "run-2", Info: "host b", Duration: 30 * time.Second}
	acquire := func() (regions.LeaseState, error) {
		return c.AcquireLease(t.Context(), namespace, "quorate-bank", request, time.Now)
	}
	if _, err := acquire(); err != nil {
		t.Fatal(err)
	}
	other := LeaseRequest{Holder: "run-1", Duration: 30 * time.Second}
	var lost *LeaseLost
	if _, err := c.RenewLease(t.Context(), namespace, "quorate-bank", other, time.Now); !errors.As(err, &lost) || lost.Holder != "run-2" {
		t.Errorf("%v, want LeaseLost", err)
	}
	if err := c.ReleaseLease(t.Context(), namespace, "quorate-bank", "run-1", time.Now); !errors.As(err, &lost) {
		t.Errorf("%v, want LeaseLost", err)
	}
	if err := c.ReleaseLease(t.Context(), namespace, "quorate-bank", "run-2", time.Now); err != nil {
		t.Fatal(err)
	}
	if state, err := acquire(); err != nil || state.Transitions != 2 {
		t.Fatalf("a released Lease is free at once: %+v, %v", state, err)
	}
}

func TestConcurrentLeaseAcquisitionHasOneWinner(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	var racers sync.WaitGroup
	won := make(chan string, 6)
	for _, holder := range []string{"a", "b", "c", "d", "e", "f"} {
		racers.Go(func() {
			_, err := c.AcquireLease(t.Context(), namespace, "l", LeaseRequest{Holder: holder, Duration: time.Minute}, time.Now)
			var held *LeaseHeldError
			switch {
			case err == nil:
				won <- holder
			case !errors.As(err, &held):
				t.Error(err)
			}
		})
	}
	racers.Wait()
	if len(won) != 1 {
		t.Errorf("%d won", len(won))
	}
}
