package kube

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	k8stesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/regions/kube/kubefake"
)

func TestElectHasOneLeaderAndFailsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := kubefake.NewClientset()
		cluster := newClusterFromConnection(&connection{name: "one", clientset: client, log: slog.New(slog.DiscardHandler)})
		var a, b atomic.Bool // whether each candidate is the leader
		var notifications sync.Map
		run := func(holder string, leads *atomic.Bool) (stop func()) {
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() {
				done <- cluster.Elect(ctx, "bank", "writer", holder, func(ctx context.Context) {
					leads.Store(true)
					<-ctx.Done()
					leads.Store(false)
				}, func(leader string) { notifications.Store(holder+" hears of "+leader, true) })
			}()
			return func() {
				cancel()
				if err := <-done; err != nil {
					t.Error(err)
				}
				if leads.Load() {
					t.Errorf("%s leads after the end", holder)
				}
			}
		}
		stopA := run("a", &a)
		time.Sleep(time.Second)
		synctest.Wait()
		stopB := run("b", &b)
		time.Sleep(time.Minute)
		synctest.Wait()
		if !a.Load() || b.Load() {
			t.Fatalf("a leads: %t, b leads: %t; want a alone", a.Load(), b.Load())
		}
		if _, ok := notifications.Load("b hears of a"); !ok {
			t.Error("b is not notified that a leads")
		}
		stopA()
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if !b.Load() {
			t.Error("b does not lead although a released the Lease")
		}
		lease, err := cluster.clientset.CoordinationV1().Leases("bank").Get(t.Context(), "writer", metav1.GetOptions{})
		if err != nil || *lease.Spec.HolderIdentity != "b" {
			t.Errorf("the Lease is %v (%v)", lease, err)
		}
		stopB()
		if _, ok := notifications.Load("a hears of a"); ok {
			t.Error("a is told that a leads")
		}
	})
}

// The election keeps retrying, and succeeds once the error clears.
func TestElectLogsPersistentErrorOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text strings.Builder
		client := kubefake.NewClientset()
		var refused atomic.Bool
		refused.Store(true)
		client.PrependReactor("create", "leases", func(k8stesting.Action) (bool, runtime.Object, error) {
			return refused.Load(), nil, errors.New("namespaces \"bank\" not found")
		})
		cluster := newClusterFromConnection(&connection{
			name: "one", clientset: client, log: slog.New(slog.NewTextHandler(&text, nil)).With("cluster", "one"),
		})
		ctx, cancel := context.WithCancel(t.Context())
		var leads atomic.Bool
		done := make(chan error, 1)
		go func() {
			done <- cluster.Elect(ctx, "bank", "writer", "a", func(ctx context.Context) {
				leads.Store(true)
				<-ctx.Done()
			}, func(string) {})
		}()
		time.Sleep(time.Minute)
		synctest.Wait()
		if logged := text.String(); leads.Load() || strings.Count(logged, "not found") != 1 || !strings.Contains(logged, "cluster=one") {
			t.Errorf("after a minute without the Lease: leads %t, said\n%s", leads.Load(), logged)
		}
		refused.Store(false)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if !leads.Load() {
			t.Error("not leader although the Lease is available")
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// The errors of different requests count as the same failure.
func TestElectLogsUnreachableClusterOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text strings.Builder
		client := kubefake.NewClientset()
		var unreachable atomic.Bool
		client.PrependReactor("*", "leases", func(a k8stesting.Action) (bool, runtime.Object, error) {
			return unreachable.Load(), nil, &url.Error{Op: a.GetVerb(), URL: "https://one", Err: errors.New("connection refused")}
		})
		cluster := newClusterFromConnection(&connection{name: "one", clientset: client, log: slog.New(slog.NewTextHandler(&text, nil))})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			done <- cluster.Elect(ctx, "bank", "writer", "a", func(ctx context.Context) { <-ctx.Done() }, func(string) {})
		}()
		time.Sleep(5 * time.Second)
		unreachable.Store(true)
		time.Sleep(time.Minute)
		synctest.Wait()
		if logged := text.String(); strings.Count(logged, "level=WARN") != 1 {
			t.Errorf("log for an unreachable cluster:\n%s", logged)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
