package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Site returns what decides which rights are needed in a cluster, as far as the files tell.
func (d *Deployment) Site(c regions.Cluster) access.Site {
	hooks := d.Profile.Hooks
	inside := d.Topology.NameServerInCluster() != nil
	others := slices.DeleteFunc(d.Names(), func(name string) bool { return name == c.Name })
	return access.Site{
		Deployment: d.Topology.Metadata.Name, Namespace: c.Namespace, Objects: d.Desired[c.Name],
		AsksZoneCopy: d.Topology.Spec.Locality.Zone == "podLabel",
		Secure:       d.Topology.MountsCertificates(), BringsCertificates: d.Topology.BringsCertificates(),
		CertificatesIssued: d.issuedByCertManager(), CertificatesHandedOn: regions.HandsOn(d.Topology),
		OwnCertificates: regions.Spreads(d.Topology) && d.Topology.Spec.TLS.Mode == regions.TLSSecret,
		KeepsCA:         d.Topology.IssuesCertificates() && slices.Contains(d.Topology.CAClusters(), c.Name),
		Inside:          inside, Others: others, Serves: !inside && len(d.Topology.NameServers()) == 0 || len(d.Topology.Updated()) > 0,
		ListsMembers: d.Topology.RunsListMembers(), Leaves: c.Leaves,
		Execs: hooks.Init != nil || hooks.ClusterID != nil || hooks.Gate != nil || hooks.Handover != nil,
	}
}

// seen adds what was seen in the cluster.
func seen(site access.Site, o planner.Observation) access.Site {
	if o.Unreachable != "" {
		return site // with its namespace and record unknown, the most is needed; a name server may know better
	}
	site.CreatesNamespace = !o.State.NamespaceExists
	site.Recorded = o.State.Record.Exists
	site.Owned = o.State.Record.Inventory
	return site
}

// missingRights asks all clusters at once whether these credentials have the rights that a plan needs, and names all that
// are missing in one error, with the command that prints them. It does not report clusters that do not answer: observing
// them does.
func (w *Clusters) missingRights(ctx context.Context, plan *planner.Plan, observed []planner.Observation) error {
	modes := []access.Mode{access.Mode(plan.Rights()), access.Volumes, access.Resize}
	missing := make([]map[access.Mode][]access.Need, len(observed))
	var group sync.WaitGroup
	for i, o := range observed {
		cluster, _ := w.Topology.ClusterByName(o.Cluster)
		if cluster.Leaves && (o.Unreachable != "" || o.State.Empty()) {
			continue // nothing is done there
		}
		group.Go(func() {
			site := seen(w.Site(cluster), o)
			claims, volumes := plan.TouchesDisks(o.State)
			needs := [][]access.Need{access.Needs(modes[0], site), access.ForDisks(site, claims, volumes), nil}
			if plan.Resizes(o.Cluster) {
				needs[2] = access.Needs(access.Resize, site)
			}
			lacking := w.lackingIn(ctx, o, slices.Concat(needs...))
			missing[i] = map[access.Mode][]access.Need{}
			for at, mode := range modes {
				missing[i][mode] = access.Missing(needs[at], lacking)
			}
		})
	}
	group.Wait()
	var problems *multierror.Error
	for i, o := range observed {
		for _, mode := range modes {
			if needs := missing[i][mode]; len(needs) > 0 {
				problems = multierror.Append(problems, w.lackingError(o.Cluster, mode, needs))
			}
		}
	}
	return problems.ErrorOrNil()
}

// lackingIn asks a cluster which of these rights the credentials lack; none if it does not say.
func (w *Clusters) lackingIn(ctx context.Context, o planner.Observation, needs []access.Need) []regions.Right {
	known := o.Unreachable != ""
	if known { // it may have refused an answer, or be silent: that is not waited for again
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, silentTimeout)
		defer cancel()
	}
	lacking, err := w.ByName[o.Cluster].Lacking(ctx, access.Rights(needs))
	if err == nil {
		return lacking
	}
	if _, silent := errors.AsType[*kube.Unreachable](err); !silent && !known { // otherwise the observation says so already
		w.Log.WarnContext(ctx, "could not check the permissions of these credentials", "cluster", o.Cluster, "err", err)
	}
	return nil
}

// lackingError names the missing rights of one cluster, the verbs of an object together.
func (w *Clusters) lackingError(cluster string, mode access.Mode, needs []access.Need) error {
	var order []string
	verbs := map[string][]string{}
	for _, n := range needs {
		_, object, _ := strings.Cut(n.String(), " ")
		if verbs[object] == nil {
			order = append(order, object)
		}
		verbs[object] = append(verbs[object], n.Verb)
	}
	var text strings.Builder
	for _, object := range order {
		fmt.Fprintf(&text, "\n  %s %s", strings.Join(slices.Sorted(slices.Values(verbs[object])), ","), object)
	}
	file := w.File
	if regions.Leaves(w.Topology, cluster) {
		file = "PREVIOUS (a topology file that still includes the cluster)"
		if mode == access.Apply {
			file += "\n  to remove the cluster, the user also needs the permissions printed by `quorate rbac --mode " +
				string(access.DestroyData) + "`"
		}
	}
	return fmt.Errorf("cluster %s: the user of this kubeconfig context lacks permissions required for \"%s\":%s\n"+
		"  a cluster administrator can generate the RBAC manifests with: quorate rbac --mode %s --cluster %s --user NAME -f %s",
		cluster, mode, text.String(), mode, cluster, file)
}

// CheckRights refuses to run a plan for which rights are missing, before anything changes.
func (s *Session) CheckRights(ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan) error {
	if plan.Empty() && len(plan.Unreachable()) == 0 {
		return nil
	}
	if err := w.missingRights(ctx, plan, observed); err != nil {
		err := failure.Unsafe(fmt.Errorf("refused: missing permissions (nothing was changed): %w", err))
		return failure.Advise(err, "obtain these permissions, then re-run the command")
	}
	return ctx.Err()
}

// NoteMissingRights says which rights these credentials lack to apply a plan. That is no failure: somebody else may apply it.
func (s *Session) NoteMissingRights(ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan) error {
	if w.Given.ReadOnly || plan.Empty() && len(plan.Unreachable()) == 0 {
		return nil // a review is a POST
	}
	if err := w.missingRights(ctx, plan, observed); err != nil {
		fmt.Fprintf(s.Narration, "note: these credentials are not sufficient to apply this plan: %v\n", err)
	}
	return ctx.Err()
}
