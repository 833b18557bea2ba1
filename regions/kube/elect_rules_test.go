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
	"k8s.io/client-go/kubernetes/fake"
	k8stesting "k8s.io/client-go/testing"
)

type candidate struct {
	leads atomic.Bool
	terms atomic.Int32
	end   func()
}

func stand(t *testing.T, cluster *Cluster, holder string) *candidate {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c, done := &candidate{}, make(chan error, 1)
	go func() {
		done <- cluster.Elect(ctx, "bank", "writer", holder, func(ctx context.Context) {
			c.terms.Add(1)
			c.leads.Store(true)
			<-ctx.Done()
			c.leads.Store(false)
		}, func(string) {})
	}()
	c.end = func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	return c
}

// passed advances the synctest clock, and waits until all goroutines are blocked.
func passed(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func electionCluster() (*Cluster, *fake.Clientset) {
	client := fake.NewClientset()
	return clusterOver(&connection{name: "one", clientset: client, log: slog.New(slog.DiscardHandler)}), client
}

// theirs writes a Lease as client-go's leader election does.
func theirs(t *testing.T, client *fake.Clientset, holder string, seconds int32, renewed time.Time) {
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

func spec(t *testing.T, client *fake.Clientset) coordinationv1.LeaseSpec {
	t.Helper()
	lease, err := client.CoordinationV1().Leases("bank").Get(t.Context(), "writer", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return lease.Spec
}

// A holder is alive as long as its Lease changes, regardless of the timestamps in it.
func TestElectCountsChangesAndNotTheHoldersClock(t *testing.T) {
	for name, off := range map[string]time.Duration{"late": -9000 * time.Hour, "early": 9000 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, client := electionCluster()
				theirs(t, client, "x", 15, time.Now().Add(off))
				us := stand(t, cluster, "us")
				for range 30 {
					passed(2 * time.Second)
					theirs(t, client, "x", 15, time.Now().Add(off))
				}
				if us.leads.Load() {
					t.Error("became leader although the holder renews its Lease")
				}
				passed(14 * time.Second)
				if us.leads.Load() {
					t.Error("became leader before the Lease expired")
				}
				passed(10 * time.Second)
				if !us.leads.Load() {
					t.Error("not leader although the Lease expired")
				}
				if lease := spec(t, client); *lease.HolderIdentity != "us" || *lease.LeaseTransitions != 4 ||
					*lease.LeaseDurationSeconds != 15 {
					t.Errorf("the Lease is %+v", lease)
				}
				us.end()
			})
		})
	}
}

// A released Lease has no holder and is free immediately, whichever implementation released it.
func TestElectGivesUpAndTakesOverAsClientGoDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, client := electionCluster()
		theirs(t, client, "", 1, time.Now())
		us := stand(t, cluster, "us")
		passed(time.Millisecond)
		if !us.leads.Load() {
			t.Error("not leader although the holder released the Lease")
		}
		us.end()
		if lease := spec(t, client); lease.HolderIdentity != nil && *lease.HolderIdentity != "" || *lease.LeaseTransitions != 4 {
			t.Errorf("after the end the Lease is %+v", lease)
		}
	})
}

// The leader steps down at its next renewal, and leads again once the Lease is free.
func TestElectEndsWhenTheLeaseIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, client := electionCluster()
		us := stand(t, cluster, "us")
		passed(time.Minute)
		theirs(t, client, "x", 15, time.Now())
		passed(3 * time.Second)
		if us.leads.Load() || *spec(t, client).HolderIdentity != "x" {
			t.Errorf("leads %t beside the holder %s", us.leads.Load(), *spec(t, client).HolderIdentity)
		}
		passed(30 * time.Second)
		if !us.leads.Load() || us.terms.Load() != 2 {
			t.Errorf("leads %t in term %d; want the second", us.leads.Load(), us.terms.Load())
		}
		us.end()
	})
}

// Leadership is not interrupted.
func TestElectMakesARemovedLeaseAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, client := electionCluster()
		us := stand(t, cluster, "us")
		passed(time.Minute)
		if err := client.CoordinationV1().Leases("bank").Delete(t.Context(), "writer", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		passed(5 * time.Second)
		if !us.leads.Load() || us.terms.Load() != 1 || *spec(t, client).HolderIdentity != "us" {
			t.Errorf("leads %t in term %d", us.leads.Load(), us.terms.Load())
		}
		us.end()
	})
}

// A leader tolerates a short outage, but steps down before another candidate can take over.
func TestElectEndsBeforeTheLeaseRunsOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, client := electionCluster()
		var lost atomic.Bool
		client.PrependReactor("*", "leases", func(k8stesting.Action) (bool, runtime.Object, error) {
			return lost.Load(), nil, errors.New("no")
		})
		us := stand(t, cluster, "us")
		passed(time.Minute)
		lost.Store(true)
		passed(8 * time.Second)
		if !us.leads.Load() {
			t.Error("no longer leader after 8 s")
		}
		lost.Store(false)
		passed(3 * time.Second)
		lost.Store(true)
		passed(9 * time.Second)
		if !us.leads.Load() {
			t.Error("a renewal did not reset the deadline")
		}
		passed(5 * time.Second)
		if us.leads.Load() {
			t.Error("still leader after 14 s without a renewal")
		}
		us.end()
	})
}

// A hanging request must not outlast the Lease or prevent the next attempt.
func TestElectBoundsEachAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, _ := electionCluster()
		cluster.timeout = time.Hour
		e := &election{
			leases: cluster.leases, namespace: "bank", name: "writer", request: LeaseRequest{Holder: "us", Duration: electionLease},
			trouble: trouble{say: func(error) {}},
		}
		first := &firstRequest{done: make(chan struct{})} // a pending first request, which blocks all others
		cluster.dial.first = first
		begun := time.Now()
		err := e.ask(t.Context())
		if _, lost := errors.AsType[*Unreachable](err); !lost || time.Since(begun) != electionAsk {
			t.Errorf("after %s: %v", time.Since(begun), err)
		}
	})
}
