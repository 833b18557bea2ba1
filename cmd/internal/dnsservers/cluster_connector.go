package dnsservers

import (
	"context"

	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// ClusterClient reads a cluster whose DNS records are served.
type ClusterClient interface {
	Clientset() kubernetes.Interface
	ReadState(ctx context.Context, namespace, deployment string) (regions.StateConfigMap, error)
}

// ClusterConnector returns a cluster's current client, or why there is none. The channel is closed when the client is replaced.
type ClusterConnector func() (ClusterClient, <-chan struct{}, error)

var _ serve.Connector = ClusterConnector(nil)

// Client returns the current clientset.
func (w ClusterConnector) Client() (kubernetes.Interface, <-chan struct{}, error) {
	cluster, replaced, err := w()
	if err != nil {
		return nil, replaced, err
	}
	return cluster.Clientset(), replaced, nil
}
