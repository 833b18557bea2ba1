package kube

import (
	"context"
	"errors"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

func waitForSnapshot(t *testing.T, snapshots <-chan Snapshot, what string, wanted func(Snapshot) bool) Snapshot {
	t.Helper()
	deadline := time.After(40 * time.Second)
	var last Snapshot
	for {
		select {
		case s, open := <-snapshots:
			if !open {
				t.Fatalf("the watch ended while waiting for: %s", what)
			}
			if wanted(s) {
				return s
			}
			last = s
		case <-deadline:
			t.Fatalf("timed out waiting for: %s; last: %+v", what, last)
		}
	}
}

func isUnreachableSnapshot(s Snapshot) bool {
	var unreachable *Unreachable
	return errors.As(s.Err, &unreachable) && unreachable.Cluster == "c1" && len(s.State.Pods) == 0
}

func TestWatchReconnectsAfterNetworkFailure(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]struct{ inject func(*tcpProxy) }{
		"refused": {func(l *tcpProxy) { l.stop() }},
		"silent":  {func(l *tcpProxy) { l.dropAllTraffic() }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			direct, namespace := newSandboxNamespace(t)
			r := loadSandboxKubeconfig(t)
			proxy := routeThroughProxy(t, r)
			c := r.openCluster(t, Options{RequestTimeout: 2 * time.Second})
			ctx, cancel := context.WithCancel(t.Context())
			snapshots := c.Watch(ctx, newTestScope(namespace))
			waitForSnapshot(t, snapshots, "an empty namespace", func(s Snapshot) bool {
				return s.Err == nil && len(s.State.StatefulSets) == 0 && s.State.UID != "" && s.State.NamespaceExists
			})
			if err := direct.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 2), 2); err != nil {
				t.Fatal(err)
			}
			scaleTo := func(replicas int) {
				t.Helper()
				if _, err := direct.SetRollout(t.Context(), namespace, "db", RolloutFields{Replicas: replicas, Partition: 2},
					""); err != nil {
					t.Fatal(err)
				}
			}
			scaleTo(1)
			before := waitForSnapshot(t, snapshots, "one pod", hasPodCount(1))
			failure.inject(proxy)
			waitForSnapshot(t, snapshots, "the loss", isUnreachableSnapshot)
			scaleTo(2)
			proxy.stop()
			proxy.start(t)
			again := waitForSnapshot(t, snapshots, "two pods", hasPodCount(2))
			if again.State.Seen["pods"] == before.State.Seen["pods"] || again.State.Seen["pods"] == "" {
				t.Errorf("pods seen up to %q, before up to %q", again.State.Seen["pods"], before.State.Seen["pods"])
			}
			cancel()
			for range snapshots { // wait for the channel to be closed
			}
		})
	}
}

func hasPodCount(n int) func(Snapshot) bool {
	return func(s Snapshot) bool {
		return s.Err == nil && len(s.State.Pods) == n && len(s.State.PVCs) == n && len(s.State.StatefulSets) == 1 &&
			s.State.StatefulSets[0].ReplicasManagers != nil
	}
}

func TestUnreadSnapshotIsReplaced(t *testing.T) {
	t.Parallel()
	out := make(chan Snapshot, 1)
	for i := range 5 {
		replaceSnapshot(out, Snapshot{State: regions.ClusterState{ServerVersion: string(rune('0' + i))}})
	}
	if s := <-out; s.State.ServerVersion != "4" {
		t.Errorf("%q, want the latest", s.State.ServerVersion)
	}
}

func TestWatchStopsWhenContextIsCancelled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	snapshots := openClusterAt(t, "https://127.0.0.1:1", Options{}).Watch(ctx, newTestScope("n"))
	var unreachable *Unreachable
	if s := <-snapshots; !errors.As(s.Err, &unreachable) {
		t.Errorf("%v, want Unreachable", s.Err)
	}
	cancel()
	for range snapshots { // drain the channel
	}
}
