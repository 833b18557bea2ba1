package kube

import (
	"fmt"
	"net"
	"time"

	"k8s.io/client-go/rest"
)

// The limits of a connection to an API server across regions. A partition swallows packets in silence. A connection that is
// being made must not wait out the kernel's growing pauses between attempts (1, 2, 4 … s), or it would notice long after
// that the network has healed; and an idle one that is dead must be found out.
const (
	dialTimeout       = 2 * time.Second
	keepAliveIdle     = 5 * time.Second
	keepAliveInterval = 2 * time.Second
	keepAliveCount    = 2
)

// InCluster returns the cluster that this process runs in, with the credentials of its pod's ServiceAccount. It does not
// connect yet. The cluster notices a silent network within seconds if the environment sets HTTP2_READ_IDLE_TIMEOUT_SECONDS
// and HTTP2_PING_TIMEOUT_SECONDS, which client-go reads only from there.
func InCluster(name string, opts Options) (*Cluster, error) {
	config, err := rest.InClusterConfig()
	if err != nil {
		return nil, fmt.Errorf("cluster %s: cannot load the pod's ServiceAccount credentials: %w (when running outside a pod, pass "+
			"--kubeconfig)", name, err)
	}
	return watchful(config, name, opts.withDefaults())
}

// watchful returns a cluster whose connections are given up soon if nothing comes back.
func watchful(config *rest.Config, name string, opts Options) (*Cluster, error) {
	dialer := &net.Dialer{Timeout: dialTimeout, KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Idle: keepAliveIdle, Interval: keepAliveInterval, Count: keepAliveCount,
	}}
	config.Dial = dialer.DialContext
	cluster := newCluster(config, name, opts)
	if err := cluster.makeClients(); err != nil {
		return nil, fmt.Errorf("cluster %s: %w", name, err)
	}
	return cluster, nil
}
