package dnsservers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
	"gotest.tools/v3/golden"
	"gotest.tools/v3/poll"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	clienttesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube/kubefake"
)

type failingConnector struct{}

func (failingConnector) Client() (kubernetes.Interface, <-chan struct{}, error) {
	return nil, nil, errors.New("no client in this test")
}

// The server becomes ready when the local cluster has synced, after a grace period for other reachable clusters, and stays ready.
func TestInClusterServerReadiness(t *testing.T) {
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{
		DNS: regions.DNS{Zone: "bank.db.example.com"},
		Regions: []regions.Region{{Name: "us", Clusters: []regions.Cluster{
			{Name: "use1", Namespace: "bank", Replicas: 1}, {Name: "usw1", Namespace: "bank", Replicas: 1},
		}}},
	}}
	services := map[string]string{"bank": "bank"}
	server, err := serve.New(t.Context(), serve.Config{Topology: topology, Now: time.Now, Sources: []serve.Source{
		{Cluster: "use1", Namespace: "bank", Client: kubefake.NewClientset(), Services: services},
		{Cluster: "usw1", Namespace: "bank", Connector: failingConnector{}, Services: services},
	}})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1_700_000_000, 0)
	otherErr := errors.New("there are no credentials yet")
	in := &InClusterServer{
		Topology: topology, LocalCluster: "use1", Server: server, Seeds: NewSeedTracker(topology, nil, server, nil, nil),
		Now: func() time.Time { return now },
		Connectors: map[string]ClusterConnector{
			"use1": func() (ClusterClient, <-chan struct{}, error) { return nil, nil, nil },
			"usw1": func() (ClusterClient, <-chan struct{}, error) { return nil, nil, otherErr },
		},
	}
	var output strings.Builder
	expect := func(when string, ready bool) {
		t.Helper()
		err := in.CheckReady()
		if (err == nil) != ready {
			t.Errorf("%s: %v", when, err)
		}
		if err != nil {
			fmt.Fprintf(&output, "%s: %v\n", when, err)
		}
	}
	expect("nothing was read", false)
	in.Seeds.lastState.Store("use1", regions.StateConfigMap{})
	expect("the own record was read", false)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- server.Run(ctx) }()
	for deadline := time.Now().Add(30 * time.Second); !server.Synced("use1") && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
	expect("the other cluster has no connection", true)
	otherErr = nil
	expect("connection added after becoming ready", true)
	in.wasReady, in.localSyncedAt = false, time.Time{}
	expect("there is one from the beginning", false)
	now = now.Add(remoteSyncGracePeriod)
	expect("the other cluster times out", true)
	golden.Assert(t, output.String(), "errors-not-ready.golden")
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// At the start of a mode switch, another cluster may not permit the Service watch yet. The previous pods must keep serving its names.
func TestReadinessWaitsForLoadBalancers(t *testing.T) {
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{
		DNS: regions.DNS{Zone: "bank.db.example.com"}, Network: regions.Network{LoadBalancer: &regions.LoadBalancer{}},
		Regions: []regions.Region{{Name: "us", Clusters: []regions.Cluster{{Name: "use1", Replicas: 1}, {Name: "usw1", Replicas: 1}}}},
	}}
	remote, services := kubefake.NewClientset(), map[string]string{"bank": "bank"}
	remote.PrependReactor("list", "services", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("forbidden")
	})
	server, err := serve.New(t.Context(), serve.Config{Topology: topology, LocalCluster: "use1", Now: time.Now, Sources: []serve.Source{
		{Cluster: "use1", Client: kubefake.NewClientset(), Services: services}, {Cluster: "usw1", Client: remote, Services: services},
	}})
	assert.NilError(t, err)
	done := make(chan error, 1)
	go func() { done <- server.Run(t.Context()) }()
	t.Cleanup(func() { assert.Check(t, <-done) })
	poll.WaitOn(t, func(poll.LogT) poll.Result {
		return poll.Compare(cmp.Equal(server.Synced("use1") && server.Status()[1].LoadBalancersUnknown, true))
	}, poll.WithDelay(time.Millisecond), poll.WithTimeout(30*time.Second))
	now := time.Unix(1_700_000_000, 0)
	in := &InClusterServer{
		Topology: topology, LocalCluster: "use1", Server: server, Seeds: NewSeedTracker(topology, nil, server, nil, nil),
		Now: func() time.Time { return now },
	}
	in.Seeds.lastState.Store("use1", regions.StateConfigMap{})
	assert.Assert(t, in.CheckReady() != nil)
	now = now.Add(2 * remoteSyncGracePeriod)
	assert.Assert(t, in.CheckReady() != nil)
	now = now.Add(loadBalancerSyncGracePeriod)
	assert.NilError(t, in.CheckReady())
}
