package clusters

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Health is the current state of one cluster.
type Health struct {
	Name       string   `json:"name"`
	Region     string   `json:"region"`
	Zones      []string `json:"zones"`
	State      string   `json:"state"` // running, stopped or broken
	Server     string   `json:"server"`
	NodesReady int      `json:"nodes_ready"`
	Nodes      int      `json:"nodes"`
	Components []string `json:"components"` // running processes; with real containers, running hosts
	Places     []Place  `json:"places,omitempty"`
}

// Place describes an emulated host in a sandbox with real containers.
type Place struct {
	Name    string `json:"name"`
	Zone    string `json:"zone,omitempty"` // nodes only
	Address string `json:"address"`
	Pods    string `json:"pods,omitempty"` // nodes only
	Runs    bool   `json:"runs"`
}

// States of a cluster.
const (
	Running = "running" // all components are running and the API server responds
	Stopped = "stopped" // no component is running
	Broken  = "broken"  // any other state; `up` repairs it
)

// statusTimeout applies to the queries of each cluster.
const statusTimeout = 3 * time.Second

// Health reads all clusters concurrently. An unreachable cluster is reported in its status, not as an error.
func (m Manager) Health(ctx context.Context, spec *state.Spec) ([]Health, error) {
	all := make([]Health, len(spec.Clusters))
	place := map[string]int{}
	for i, cluster := range spec.Clusters {
		place[cluster.Name] = i
	}
	err := EachCluster(spec.Clusters, func(cluster state.Cluster) error {
		health, err := m.healthOf(ctx, cluster)
		all[place[cluster.Name]] = health
		return err
	})
	return all, err
}

func (m Manager) healthOf(ctx context.Context, cluster state.Cluster) (Health, error) {
	health := Health{
		Name: cluster.Name, Region: cluster.Region, Zones: cluster.Zones, Components: []string{}, State: Stopped,
		Server: server(cluster), Nodes: len(cluster.Zones) * cluster.NodesPerZone,
	}
	running, err := m.running(cluster.Name)
	if err != nil {
		return health, err
	}
	for _, process := range running {
		health.Components = append(health.Components, process.Name())
	}
	if len(running) == 0 {
		return health, nil
	}
	health.State = Broken
	client, err := m.client(cluster)
	if err != nil {
		return health, nil //nolint:nilerr // credentials not written yet: broken, which `up` heals
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return health, nil //nolint:nilerr // not answering is the state that is reported
	}
	for i := range nodes.Items {
		if Usable(&nodes.Items[i]) {
			health.NodesReady++
		}
	}
	if isWhole(running) {
		health.State = Running
	}
	return health, nil
}

// WaitServing polls /readyz until it succeeds.
func WaitServing(ctx context.Context, client kubernetes.Interface, cluster string) error {
	var last error
	err := wait.PollUntilContextCancel(ctx, readyPoll, true, func(ctx context.Context) (bool, error) {
		last = client.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("wait for the API server of cluster %s to be ready: %w", cluster, errors.Join(err, last))
	}
	return nil
}
