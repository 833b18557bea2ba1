package kube

import (
	"sync/atomic"

	"k8s.io/client-go/rest"
)

// Cluster is the client for one Kubernetes cluster, and is safe for concurrent use. All its methods are promoted from small embedded
// types, one per subject. Add a new capability as a new embedded type.
type Cluster struct {
	*connection

	// Reading.
	basics
	objects
	observer
	inspector
	nameServers
	accessReviews
	clusterDNS
	kubelets
	// Diffing.
	comparison
	// Writing.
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
	// Exec and port forwarding.
	commands
	*tunnels
	probeJobs
	// Fault injection.
	faults
	// Watching.
	watcher
}

// newCluster returns a Cluster whose clients are not initialised yet; see initClients.
func newCluster(config *rest.Config, name string, opts Options) *Cluster {
	return clusterOver(newConnection(config, name, opts))
}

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
