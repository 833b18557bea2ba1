package kube

import (
	"sync/atomic"

	"k8s.io/client-go/rest"
)

// Cluster is one Kubernetes cluster. Its methods may be called concurrently. None of them are its own: each subject is a
// small type in files of its own, and a new capability is a new subject.
type Cluster struct {
	*connection

	// Look.
	basics
	objects
	observer
	inspector
	nameServers
	accessReviews
	clusterDNS
	kubelets
	// Compare.
	comparison
	// Write.
	writer
	statefulSets
	removals
	records
	memberLists
	keptDisks
	resizes
	leases
	evictions
	credentialStore
	certificateStore
	// Run commands in pods, and connect to them.
	commands
	*tunnels
	probeJobs
	// Break things.
	faults
	// Follow.
	watcher
}

// newCluster returns a cluster without its clients.
func newCluster(config *rest.Config, name string, opts Options) *Cluster {
	return clusterOver(newConnection(config, name, opts))
}

// clusterOver returns everything that can be asked over a connection.
func clusterOver(c *connection) *Cluster {
	objects := objects{c}
	basics, workloads := basics{c}, workloads{c}
	writer, records, leases := writer{objects}, records{c}, leases{c, &leaseClock{}}
	credentials, commands := credentialStore{objects}, commands{c}
	nameServers, certificates := nameServers{c, credentials}, certificateStore{writer}
	comparison := comparison{objects: objects}
	return &Cluster{
		connection: c,

		basics:        basics,
		objects:       objects,
		observer:      observer{c, basics, workloads, records, leases, nameServers, certificates},
		inspector:     inspector{c, basics},
		nameServers:   nameServers,
		accessReviews: accessReviews{c},
		clusterDNS:    clusterDNS{c},
		kubelets:      kubelets{c},

		comparison: comparison,

		writer:          writer,
		statefulSets:    statefulSets{writer},
		removals:        removals{writer},
		records:         records,
		memberLists:     memberLists{c},
		keptDisks:       keptDisks{c},
		resizes:         resizes{c},
		leases:          leases,
		evictions:       evictions{c, &atomic.Int64{}},
		credentialStore: credentials,

		certificateStore: certificates,

		commands:  commands,
		tunnels:   &tunnels{connection: c},
		probeJobs: probeJobs{c, commands},
		faults:    faults{c, comparison},

		watcher: watcher{c, basics, workloads},
	}
}
