package kube

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	k8stesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/regions/kube/kubefake"
)

type electionCandidate struct {
	isLeader atomic.Bool
	terms    atomic.Int32
	stop     func()
}

func startCandidate(t *testing.T, cluster *Cluster, holder string) *electionCandidate {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c, done := &electionCandidate{}, make(chan error, 1)
	go func() {
		done <- cluster.Elect(ctx, "bank", "writer", holder, func(ctx context.Context) {
			c.terms.Add(1)
			c.isLeader.Store(true)
			<-ctx.Done()
			c.isLeader.Store(false)
		}, func(string) {})
	}()
	c.stop = func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	return c
}

// advanceTime advances the synctest clock, and waits until all goroutines are blocked.
func advanceTime(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func newFakeElectionCluster() (*Cluster, *kubefake.Clientset) {
	client := kubefake.NewClientset()
	return newClusterFromConnection(&connection{name: "one", clientset: client, log: slog.New(slog.DiscardHandler)}), client
}

// writeClientGoLease writes a Lease as client-go's leader election does.
func writeClientGoLease(t *testing.T, client *kubefake.Clientset, holder string, seconds int32, renewed time.Time) {
	t.Helper()
	transitions, stamp := int32(3), metav1.NewMicroTime(renewed)
	lease := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: "writer", Namespace: "bank"},
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity: &holder, LeaseDurationSeconds: &seconds, AcquireTime: &stamp, RenewTime: &stamp, LeaseTransitions: &transitions,
		},
	}
	leases := client.CoordinationV1().Leases("bank")
	if _, err := leases.Update(t.Context(), lease, metav1.UpdateOptions{}); err == nil {
		return
	}
	if _, err := leases.Create(t.Context(), lease, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}

func mustGetLeaseSpec(t *testing.T, client *kubefake.Clientset) coordinationv1.LeaseSpec {
	t.Helper()
	lease, err := client.CoordinationV1().Leases("bank").Get(t.Context(), "writer", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return lease.Spec
}

// A holder is alive as long as its Lease changes, regardless of the timestamps in it.
func TestElectIgnoresHolderClockSkew(t *testing.T) {
	for name, skew := range map[string]time.Duration{"late": -9000 * time.Hour, "early": 9000 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, client := newFakeElectionCluster()
				writeClientGoLease(t, client, "x", 15, time.Now().Add(skew))
				us := startCandidate(t, cluster, "us")
				for range 30 {
					advanceTime(2 * time.Second)
					writeClientGoLease(t, client, "x", 15, time.Now().Add(skew))
				}
				if us.isLeader.Load() {
					t.Error("became leader although the holder renews its Lease")
				}
				advanceTime(14 * time.Second)
				if us.isLeader.Load() {
					t.Error("became leader before the Lease expired")
				}
				advanceTime(10 * time.Second)
				if !us.isLeader.Load() {
					t.Error("not leader although the Lease expired")
				}
				if lease := mustGetLeaseSpec(t, client); *lease.HolderIdentity != "us" || *lease.LeaseTransitions != 4 ||
					*lease.LeaseDurationSeconds != 15 {
					t.Errorf("the Lease is %+v", lease)
				}
				us.stop()
			})
		})
	}
}

// A released Lease has no holder and is free immediately, whichever implementation released it.
func TestElectReleaseIsCompatibleWithClientGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, client := newFakeElectionCluster()
		writeClientGoLease(t, client, "", 1, time.Now())
		us := startCandidate(t, cluster, "us")
		advanceTime(time.Millisecond)
		if !us.isLeader.Load() {
			t.Error("not leader although the holder released the Lease")
		}
		us.stop()
		if lease := mustGetLeaseSpec(t, client); lease.HolderIdentity != nil && *lease.HolderIdentity != "" ||
			*lease.LeaseTransitions != 4 {
			t.Errorf("after the end the Lease is %+v", lease)
		}
	})
}

// The leader steps down at its next renewal, and leads again once the Lease is free.
func TestElectStepsDownWhenLeaseIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, client := newFakeElectionCluster()
		us := startCandidate(t, cluster, "us")
		advanceTime(time.Minute)
		writeClientGoLease(t, client, "x", 15, time.Now())
		advanceTime(3 * time.Second)
		if us.isLeader.Load() || *mustGetLeaseSpec(t, client).HolderIdentity != "x" {
			t.Errorf("leads %t beside the holder %s", us.isLeader.Load(), *mustGetLeaseSpec(t, client).HolderIdentity)
		}
		advanceTime(30 * time.Second)
		if !us.isLeader.Load() || us.terms.Load() != 2 {
			t.Errorf("leads %t in term %d; want the second", us.isLeader.Load(), us.terms.Load())
		}
		us.stop()
	})
}

// Leadership is not interrupted.
func TestElectRecreatesDeletedLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, client := newFakeElectionCluster()
		us := startCandidate(t, cluster, "us")
		advanceTime(time.Minute)
		if err := client.CoordinationV1().Leases("bank").Delete(t.Context(), "writer", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		advanceTime(5 * time.Second)
		if !us.isLeader.Load() || us.terms.Load() != 1 || *mustGetLeaseSpec(t, client).HolderIdentity != "us" {
			t.Errorf("leads %t in term %d", us.isLeader.Load(), us.terms.Load())
		}
		us.stop()
	})
}

// A leader tolerates a short outage, but steps down before another candidate can take over.
func TestElectStepsDownBeforeLeaseExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, client := newFakeElectionCluster()
		var unreachable atomic.Bool
		client.PrependReactor("*", "leases", func(k8stesting.Action) (bool, runtime.Object, error) {
			return unreachable.Load(), nil, errors.New("no")
		})
		us := startCandidate(t, cluster, "us")
		advanceTime(time.Minute)
		unreachable.Store(true)
		advanceTime(8 * time.Second)
		if !us.isLeader.Load() {
			t.Error("no longer leader after 8 s")
		}
		unreachable.Store(false)
		advanceTime(3 * time.Second)
		unreachable.Store(true)
		advanceTime(9 * time.Second)
		if !us.isLeader.Load() {
			t.Error("a renewal did not reset the deadline")
		}
		advanceTime(5 * time.Second)
		if us.isLeader.Load() {
			t.Error("still leader after 14 s without a renewal")
		}
		us.stop()
	})
}

// A hanging request must not outlast the Lease or prevent the next attempt.
func TestElectTimesOutEachAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, _ := newFakeElectionCluster()
		cluster.timeout = time.Hour
		e := &leaderElection{
			leases: cluster.leaseClient, namespace: "bank", name: "writer", request: LeaseRequest{
				Holder:   "us",
				Duration: electionLeaseDuration,
			},
			errorLog: errorDeduplicator{log: func(error) {}},
		}
		first := &firstRequest{done: make(chan struct{})} // a pending first request, which blocks all others
		cluster.dial.first = first
		start := time.Now()
		err := e.tryAcquireOrRenew(t.Context())
		if _, unreachable := errors.AsType[*Unreachable](err); !unreachable || time.Since(start) != electionRequestTimeout {
			t.Errorf("after %s: %v", time.Since(start), err)
		}
	})
}
