// Package adopt converts the live objects of a database that quorate did not install into a topology and a kustomize base. Applying them
// changes nothing, so no pod restarts. Start with GenerateFiles in adopt.go; region_expansion*.go implement adopt --into.
//
// The package is pure: it takes objects as the API server returns them, and returns files.
package adopt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Cluster is the observed state of one cluster.
type Cluster struct {
	Name, Region string
	Context      string // in the kubeconfig
	Namespace    string
	Objects      []map[string]any // the live objects in the namespace
	Pods         []map[string]any // the live pods in the namespace
	NodeZones    map[string]string
	// Domain is the cluster domain, such as cluster.local, or empty if it could not be read.
	Domain string
	// Resources (the cluster's resources) and Policies (the namespace's NetworkPolicies) are only read for a multi-region expansion.
	Resources regions.ClusterResources
	Policies  []map[string]any
	// HasClass records which ReferencedClasses exist in a cluster of Options.Into. A failed lookup has no entry.
	HasClass map[ClassRef]bool
	// CronJobs are those of the namespace. CronJobsForbidden is set if listing them was denied.
	CronJobs          []map[string]any
	CronJobsForbidden bool
}

// Options are the inputs that cannot be derived from the objects.
type Options struct {
	// Name is the deployment's name. It defaults to the StatefulSet's.
	Name string
	// StatefulSets are the StatefulSets to adopt. It may be empty if there is only one.
	StatefulSets []string
	// Zone is the DNS zone in which the replicas get additional names.
	Zone string
	// DNSServers are the authoritative DNS servers of the zone, as host:port.
	DNSServers []string
	// Model is the quorum model of an unrecognised database, if known.
	Model string
	// HooksUnusable, if set, is the reason why the profile's commands cannot run in the container. The generic profile is then used.
	HooksUnusable string
	// Into are the clusters to expand the database to.
	Into []Cluster
	// Replicas has the target replica counts by cluster name. Omitted clusters get a computed count.
	Replicas map[string]int
	// SkipDataVolumeChecks allows Into for a database whose data directory is not on a PVC.
	SkipDataVolumeChecks bool
}

// Result is the output of GenerateFiles.
type Result struct {
	// Files has topology.yaml and base/, and with Options.Into also RegionExpansionFile and spread/, by slash-separated path.
	Files map[string][]byte
	// Notes tell the user what was not adopted or could not be determined.
	Notes []string
	// ScaledDown are the clusters that have fewer replicas in RegionExpansionFile than now.
	ScaledDown []string
}

// AmbiguousStatefulSetError means that several StatefulSets, or none, could be the database.
type AmbiguousStatefulSetError struct{ StatefulSets []string }

// Error lists the candidates.
func (a *AmbiguousStatefulSetError) Error() string {
	if len(a.StatefulSets) == 0 {
		return "no StatefulSet found in these namespaces: select the database's namespaces with --namespace"
	}
	return "cannot determine which StatefulSet is the database; select it with --statefulset (repeatable). Candidates: " +
		strings.Join(a.StatefulSets, ", ")
}

// NotAdoptableError lists the problems to fix before adoption, each with advice.
type NotAdoptableError struct{ Problems *multierror.Error }

// Error lists the problems.
func (u *NotAdoptableError) Error() string { return regions.FormatErrors(u.Problems.WrappedErrors()) }

// Unwrap returns the problems.
func (u *NotAdoptableError) Unwrap() error { return u.Problems }

// GenerateFiles returns the topology and the base. The output does not depend on the order of the objects, and omits the fields that
// quorate sets, so it is the same after adoption. The error is an AmbiguousStatefulSetError or a NotAdoptableError.
func GenerateFiles(clusters []Cluster, o Options) (Result, error) {
	statefulSets, err := selectStatefulSets(clusters, o.StatefulSets)
	if err != nil {
		return Result{}, err
	}
	if err := checkAdoptable(clusters, statefulSets); err != nil {
		return Result{}, err
	}
	var out Result
	all := lists.Map(clusters, func(c Cluster) clusterInventory { return collectInventory(c, statefulSets) })
	out.Notes = mergeNotes(all)
	db := detectDatabase(all, statefulSets, o)
	db.substituteClusterDomain(all)
	out.Notes = append(out.Notes, db.notes...)
	files, err := generateBase(all)
	if err != nil {
		return Result{}, err
	}
	topology, _, err := generateTopology(all, statefulSets, db, o)
	if err != nil {
		return Result{}, err
	}
	files["topology.yaml"] = topology
	out.Files = files
	if len(o.Into) > 0 {
		return generateRegionExpansion(out, all, statefulSets, db, o)
	}
	return out, nil
}

// mergeNotes deduplicates the notes of all clusters in order of appearance, and prefixes each with its clusters.
func mergeNotes(all []clusterInventory) []string {
	var order []string
	clustersByNote := map[string][]string{}
	for _, c := range all {
		for _, note := range c.notes {
			if clustersByNote[note] == nil {
				order = append(order, note)
			}
			clustersByNote[note] = append(clustersByNote[note], c.Name)
		}
	}
	for i, note := range order {
		order[i] = strings.Join(clustersByNote[note], ", ") + ": " + note
	}
	return order
}

// selectStatefulSets returns the StatefulSets to adopt, sorted.
func selectStatefulSets(clusters []Cluster, wanted []string) ([]string, error) {
	var existing []string
	for _, c := range clusters {
		for _, sts := range filterByKind(c.Objects, "StatefulSet") {
			existing = append(existing, objectName(sts))
		}
	}
	slices.Sort(existing)
	existing = slices.Compact(existing)
	if len(wanted) == 0 {
		if len(existing) != 1 {
			return nil, &AmbiguousStatefulSetError{StatefulSets: existing}
		}
		return existing, nil
	}
	var problems *multierror.Error
	for _, name := range wanted {
		if !slices.Contains(existing, name) {
			problems = multierror.Append(problems, fmt.Errorf("StatefulSet %s not found in these namespaces; available: %s", name,
				strings.Join(existing, ", ")))
		}
	}
	if problems != nil {
		return nil, &NotAdoptableError{problems}
	}
	wanted = slices.Clone(wanted)
	slices.Sort(wanted)
	return slices.Compact(wanted), nil
}
