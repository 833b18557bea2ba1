package kube

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
)

type roundTripFunc func(*http.Request) (*http.Response, error)

func (t roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

func newClusterWithTransport(t *testing.T, roundTrip roundTripFunc) *Cluster {
	t.Helper()
	c := newCluster(&rest.Config{Host: "https://cluster.invalid", Transport: roundTrip}, "c1", Options{}.withDefaults())
	if err := c.initClients(); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestUnreachableClusterCostsOneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		c := newClusterWithTransport(t, func(r *http.Request) (*http.Response, error) {
			requests.Add(1)
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		start := time.Now()
		var group sync.WaitGroup
		for range 5 {
			group.Go(func() {
				if _, err := c.Observe(t.Context(), newTestScope("n")); errorCategory(err) != "unreachable" {
					t.Errorf("%v", err)
				}
			})
		}
		group.Wait()
		if took := time.Since(start); took != defaultRequestTimeout || requests.Load() != 1 {
			t.Errorf("%s and %d requests, want one timeout of %s", took, requests.Load(), defaultRequestTimeout)
		}
	})
}

func TestUnreachableClusterRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var up atomic.Bool
		c := newClusterWithTransport(t, func(r *http.Request) (*http.Response, error) {
			if !up.Load() {
				return nil, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
			}
			return latencyTransport{time.Millisecond}.RoundTrip(r)
		})
		if _, err := c.Observe(t.Context(), newTestScope("n")); errorCategory(err) != "unreachable" {
			t.Errorf("%v", err)
		}
		up.Store(true)
		if _, err := c.Observe(t.Context(), newTestScope("n")); err != nil {
			t.Error(err)
		}
	})
}

// The cluster is not reported as unreachable, and a waiting request connects instead.
func TestCancelledFirstRequestDoesNotFailOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWithTransport(t, func(r *http.Request) (*http.Response, error) {
			select {
			case <-time.After(3 * time.Second):
				return latencyTransport{time.Millisecond}.RoundTrip(r)
			case <-r.Context().Done():
				return nil, r.Context().Err()
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var group sync.WaitGroup
		group.Go(func() {
			if _, err := c.serverVersion(ctx); !errors.Is(err, context.DeadlineExceeded) || errorCategory(err) == "unreachable" {
				t.Errorf("%v", err)
			}
		})
		synctest.Wait()
		group.Go(func() {
			if v, err := c.serverVersion(t.Context()); err != nil || v == "" {
				t.Errorf("%q, %v", v, err)
			}
		})
		group.Wait()
	})
}
