package nameservers

import (
	"context"

	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

// NameSource reads a cluster whose DNS records are served.
type NameSource interface {
	Clientset() kubernetes.Interface
	ReadRecord(ctx context.Context, namespace, deployment string) (regions.Record, error)
}

// Way returns a cluster's current client, or why there is none. The channel is closed when the client is replaced.
type Way func() (NameSource, <-chan struct{}, error)

var _ serve.Connector = Way(nil)

// Client returns the current clientset.
func (w Way) Client() (kubernetes.Interface, <-chan struct{}, error) {
	cluster, replaced, err := w()
	if err != nil {
		return nil, replaced, err
	}
	return cluster.Clientset(), replaced, nil
}
