package kube

import (
	"fmt"
	"net"
	"time"

	"k8s.io/client-go/rest"
)

// Timeouts for cross-region connections to an API server. A network partition drops packets silently. A dial must not wait through the
// kernel's SYN backoff (1, 2, 4 … s), or it would notice recovery late, and dead idle connections must be detected.
const (
	dialTimeout       = 2 * time.Second
	keepAliveIdle     = 5 * time.Second
	keepAliveInterval = 2 * time.Second
	keepAliveCount    = 2
)

// InCluster returns the cluster that this process runs in, using the pod's ServiceAccount, without connecting. To detect a dead
// connection within seconds, set HTTP2_READ_IDLE_TIMEOUT_SECONDS and HTTP2_PING_TIMEOUT_SECONDS, which client-go reads only from the
// environment.
func InCluster(name string, opts Options) (*Cluster, error) {
	config, err := rest.InClusterConfig()
	if err != nil {
		return nil, fmt.Errorf("cluster %s: cannot load the pod's ServiceAccount credentials: %w (when running outside a pod, pass "+
			"--kubeconfig)", name, err)
	}
	return newClusterWithKeepAlive(config, name, opts.withDefaults())
}

// newClusterWithKeepAlive returns a Cluster that detects dead connections quickly.
func newClusterWithKeepAlive(config *rest.Config, name string, opts Options) (*Cluster, error) {
	dialer := &net.Dialer{Timeout: dialTimeout, KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Idle: keepAliveIdle, Interval: keepAliveInterval, Count: keepAliveCount,
	}}
	config.Dial = dialer.DialContext
	cluster := newCluster(config, name, opts)
	if err := cluster.initClients(); err != nil {
		return nil, fmt.Errorf("cluster %s: %w", name, err)
	}
	return cluster, nil
}
