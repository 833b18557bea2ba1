// Package adopt turns the live objects of a running database, which others created in one or more clusters, into a topology and
// a kustomize base that reproduce them: when these are rendered, built and applied, they change nothing, so no pod restarts.
//
// The package is pure: it gets the objects as the API servers return them, and returns files.
package adopt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/regions"
)

// Cluster is one cluster of the database, as it was found.
type Cluster struct {
	Name, Region string
	Context      string // in the kubeconfig
	Namespace    string
	Objects      []map[string]any // live objects of the namespace, as the API server has them
	Pods         []map[string]any // live pods of the namespace
	NodeZones    map[string]string
	// Domain is the cluster's DNS domain, such as cluster.local. It is empty if that could not be read.
	Domain string
	// Offers and Policies, the NetworkPolicies of the namespace, are read only if the database is to spread.
	Offers   regions.ClusterResources
	Policies []map[string]any
	// HasClass says which of ReferencedClasses exist in a cluster of Options.Into. A class that could not be looked up has no entry.
	HasClass map[ClassRef]bool
	// CronJobs are those of the namespace. CronJobsForbidden is set if listing them was denied.
	CronJobs          []map[string]any
	CronJobsForbidden bool
}

// Options say what the objects do not tell.
type Options struct {
	// Name is the name of the deployment; empty: that of the StatefulSet.
	Name string
	// Sets are the StatefulSets to adopt; empty: the only one there is.
	Sets []string
	// Zone is the DNS zone in which the replicas get additional names.
	Zone string
	// Authorities are the name servers of the zone, host:port.
	Authorities []string
	// Model says how a database that is not recognised survives failures; empty: not known.
	Model string
	// Unasked says why the commands of the database's profile cannot run in its container, so that profile generic is used instead.
	Unasked string
	// Into are the clusters into which the database is to spread.
	Into []Cluster
	// Replicas says how many replicas clusters are to have then, by their names; the others get a number that suits.
	Replicas map[string]int
	// SkipDataVolumeChecks allows Into for a database whose data directory is not on a PVC.
	SkipDataVolumeChecks bool
}

// Result is what was written.
type Result struct {
	// Files has topology.yaml and base/…, and with Options.Into SpreadFile and spread/…, by slash-separated path.
	Files map[string][]byte
	// Notes are for people: what was left alone, and what is not known.
	Notes []string
	// ScaledDown are the clusters that have fewer replicas in SpreadFile than they have now.
	ScaledDown []string
}

// Ambiguous is the error if several StatefulSets could be meant, or if there is none.
type Ambiguous struct{ Sets []string }

// Error lists the candidates.
func (a *Ambiguous) Error() string {
	if len(a.Sets) == 0 {
		return "no StatefulSet found in these namespaces: select the database's namespaces with --namespace"
	}
	return "cannot determine which StatefulSet is the database; select it with --statefulset (repeatable). Candidates: " +
		strings.Join(a.Sets, ", ")
}

// Unfit has the problems that have to be fixed before the database can be taken over, each with advice.
type Unfit struct{ Problems *multierror.Error }

// Error lists the problems.
func (u *Unfit) Error() string { return regions.FormatErrors(u.Problems.WrappedErrors()) }

// Unwrap gives the problems.
func (u *Unfit) Unwrap() error { return u.Problems }

// Files writes the topology and the base. The same objects give the same bytes, in whatever order the API server listed them,
// and even after the database was adopted: what quorate itself sets is left out. The error is an Ambiguous choice or an Unfit
// database.
func Files(clusters []Cluster, o Options) (Result, error) {
	sets, err := chooseSets(clusters, o.Sets)
	if err != nil {
		return Result{}, err
	}
	if err := problemsOf(clusters, sets); err != nil {
		return Result{}, err
	}
	var out Result
	all := make([]collected, len(clusters))
	for i, c := range clusters {
		all[i] = collect(c, sets)
	}
	out.Notes = mergeNotes(all)
	db := recognise(all, sets, o)
	db.settleDomain(all)
	out.Notes = append(out.Notes, db.notes...)
	files, err := base(all)
	if err != nil {
		return Result{}, err
	}
	topology, _, err := writeTopology(all, sets, db, o)
	if err != nil {
		return Result{}, err
	}
	files["topology.yaml"] = topology
	out.Files = files
	if len(o.Into) > 0 {
		return spread(out, all, sets, db, o)
	}
	return out, nil
}

// mergeNotes returns the notes of all clusters, each once with the clusters that it is about, in their order of appearance.
func mergeNotes(all []collected) []string {
	var order []string
	about := map[string][]string{}
	for _, c := range all {
		for _, note := range c.notes {
			if about[note] == nil {
				order = append(order, note)
			}
			about[note] = append(about[note], c.Name)
		}
	}
	for i, note := range order {
		order[i] = strings.Join(about[note], ", ") + ": " + note
	}
	return order
}

// chooseSets returns the StatefulSets to adopt, sorted.
func chooseSets(clusters []Cluster, wanted []string) ([]string, error) {
	var existing []string
	for _, c := range clusters {
		for _, set := range ofKind(c.Objects, "StatefulSet") {
			existing = append(existing, nameOf(set))
		}
	}
	slices.Sort(existing)
	existing = slices.Compact(existing)
	if len(wanted) == 0 {
		if len(existing) != 1 {
			return nil, &Ambiguous{Sets: existing}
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
		return nil, &Unfit{problems}
	}
	wanted = slices.Clone(wanted)
	slices.Sort(wanted)
	return slices.Compact(wanted), nil
}
