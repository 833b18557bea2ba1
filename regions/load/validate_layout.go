package load

import (
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// layoutValidator checks regions and clusters, with their replicas and zones.
type layoutValidator struct{ validator }

func (c layoutValidator) validate() {
	regions := c.t.Spec.Regions
	if len(regions) == 0 {
		c.errorf("spec.regions", codeNoRegions, "add at least one region with a cluster", "the topology has no regions")
		return
	}
	for i, r := range regions {
		if path := indexPath("spec.regions", i); len(r.Clusters) == 0 {
			c.errorf(path+".clusters", codeNoClusters, "add at least one cluster, or remove the region", "region %q has no clusters",
				truncateForMessage(r.Name))
		}
	}
	c.forEachCluster(c.validateReplicaCounts)
	c.validateTotalReplicas()
	c.validateDistinctContexts()
	availabilityZoneValidator(c).validate()
	if len(regions) == 2 && !c.hasCode(codeNoClusters) {
		c.notef("spec.regions", codeOnlyTwoRegions, "add a third region. With only two regions, you must pass `--exclude-region REGION` "+
			"to "+
			"`quorate apply` while a region is down",
			"the topology has only two regions. If either region fails, quorate cannot acquire the deployment lock, which needs a "+
				"majority of regions")
	}
}

func (c layoutValidator) validateReplicaCounts(cl regions.Cluster, _ regions.Region, path string) {
	hasReplicas, hasPools := c.isSet(path+".replicas"), c.isSet(path+".pools")
	switch {
	case hasReplicas && hasPools:
		c.errorf(path+".pools", codeReplicasAndPools, "if spec.base has several StatefulSets, remove \"replicas\". Otherwise, remove "+
			"\"pools\"",
			"cluster %q sets both \"replicas\" and \"pools\"; only one of these fields is allowed", truncateForMessage(cl.Name))
	case !hasReplicas && (!hasPools || len(cl.Pools) == 0) && !c.isSet(path+".readReplicas"):
		c.errorf(path+".replicas", codeMissingReplicas, "set the field \"replicas\" for this cluster",
			"cluster %q has no replica count", truncateForMessage(cl.Name))
	}
	if hasReplicas {
		c.validatePoolSize(path+".replicas", cl.Replicas)
	}
	c.validatePoolSize(path+".readReplicas", cl.ReadReplicas)
	for _, name := range slices.Sorted(maps.Keys(cl.Pools)) {
		c.validatePoolSize(fieldPath(path+".pools", name), cl.Pools[name])
	}
}

func (c layoutValidator) validatePoolSize(path string, replicas int) {
	if replicas < 0 || replicas > maxPoolReplicas {
		c.errorf(path, codeInvalidReplicas, fmt.Sprintf("use an integer from 0 to %d", maxPoolReplicas),
			"%d is not a valid replica count", replicas)
	}
}

func (c layoutValidator) validateTotalReplicas() {
	if c.hasCode(codeInvalidReplicas, codeMissingReplicas, codeNoClusters) || c.hasUndecodableUnder("spec.regions") {
		return
	}
	total := 0
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, _ string) {
		for _, pool := range c.t.Pools(cl) {
			total += pool.Replicas
		}
	})
	switch {
	case total == 0:
		c.errorf("spec.regions", codeNoReplicas, "set \"replicas\" to 1 or more in at least one cluster", "the topology has no replicas")
	case total > maxTotalReplicas:
		c.errorf("spec.regions", codeTooManyReplicas, "check the replica counts",
			"the topology has %d replicas in total; at most %d are allowed", total, maxTotalReplicas)
	}
}

// validateDistinctContexts rejects two clusters with the same context and namespace. It also reports two that share a context, because they
// fail together although the survival goals count them separately.
func (c layoutValidator) validateDistinctContexts() {
	type target struct{ context, namespace string }
	seen, first := map[target]string{}, map[string]string{}
	regionOf := map[string]string{}
	c.forEachCluster(func(cl regions.Cluster, r regions.Region, path string) {
		c.validateNamespace(path+".namespace", cl.Namespace, cl.Namespace != c.t.Spec.Namespace)
		if cl.Context == "" || c.isUndecodable(path) {
			return
		}
		key := target{cl.Context, cl.Namespace}
		other, shared := first[cl.Context]
		another := shared && other != cl.Name // a duplicate name is reported elsewhere
		switch same, twice := seen[key]; {
		case twice && same != cl.Name:
			c.errorf(path+".context", codeSameContextAndNamespace, "give each cluster its own context or its own namespace",
				"clusters %q and %q both use namespace %q of context %q", truncateForMessage(same), truncateForMessage(cl.Name),
				truncateForMessage(cl.Namespace),
				truncateForMessage(cl.Context))
		case another && regionOf[cl.Context] != r.Name:
			c.errorf(path+".context", codeContextInTwoRegions, "give each cluster its own context: a Kubernetes cluster belongs to one "+
				"region",
				"context %q is already used by cluster %q in region %q, so both regions would fail together",
				truncateForMessage(cl.Context),
				truncateForMessage(other), truncateForMessage(regionOf[cl.Context]))
		case another:
			c.warnf(path+".context", codeDuplicateContext, "give each cluster its own context, unless you want them to share one "+
				"Kubernetes cluster",
				"clusters %q and %q both use context %q, so they fail together, and their replicas may share nodes",
				truncateForMessage(other),
				truncateForMessage(cl.Name), truncateForMessage(cl.Context))
		}
		if !shared {
			first[cl.Context], regionOf[cl.Context] = cl.Name, r.Name
		}
		seen[key] = cl.Name
	})
}
