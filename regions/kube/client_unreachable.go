package kube

import (
	"context"
	"net"

	"k8s.io/client-go/rest"
)

// NewUnreachableCluster returns a placeholder for a cluster that Open failed on. It never connects, and every request fails as
// Unreachable with the given reason.
func NewUnreachableCluster(name string, reason error, opts Options) (*Cluster, error) {
	opts = opts.withDefaults()
	refuse := func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: reason}
	}
	cluster := newCluster(&rest.Config{Host: "https://unopened.invalid", Dial: refuse}, name, opts) // RFC 6761, §6.4
	var err error
	if cluster.masker, err = newSecretMasker(opts.Random); err != nil {
		return nil, err
	}
	return cluster, cluster.initClients()
}
