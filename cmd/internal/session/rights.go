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

// Site returns the offline facts that determine which permissions are needed in a cluster.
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

func seen(site access.Site, o planner.Observation) access.Site {
	if o.Unreachable != "" {
		return site // with its namespace and state unknown, assume that all permissions are needed
	}
	site.CreatesNamespace = !o.State.NamespaceExists
	site.Recorded = o.State.Record.Exists
	site.Owned = o.State.Record.Inventory
	return site
}

// missingRights checks in parallel that the user has the permissions that a plan needs, and lists all missing ones in one error. It
// ignores unreachable clusters, which the observation reports.
func (w *Clusters) missingRights(ctx context.Context, plan *planner.Plan, observed []planner.Observation) error {
	modes := []access.Mode{access.Mode(plan.Rights()), access.Volumes, access.Resize}
	missing := make([]map[access.Mode][]access.Need, len(observed))
	var group sync.WaitGroup
	for i, o := range observed {
		cluster, _ := w.Topology.ClusterByName(o.Cluster)
		if cluster.Leaves && (o.Unreachable != "" || o.State.Empty()) {
			continue // the plan does nothing there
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

// lackingIn returns nil if the cluster does not respond.
func (w *Clusters) lackingIn(ctx context.Context, o planner.Observation, needs []access.Need) []regions.Right {
	known := o.Unreachable != ""
	if known { // the observation was forbidden or timed out, so do not wait long again
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, silentTimeout)
		defer cancel()
	}
	lacking, err := w.ByName[o.Cluster].Lacking(ctx, access.Rights(needs))
	if err == nil {
		return lacking
	}
	if _, silent := errors.AsType[*kube.Unreachable](err); !silent && !known { // otherwise the observation already reports it
		w.Log.WarnContext(ctx, "could not check the permissions of these credentials", "cluster", o.Cluster, "err", err)
	}
	return nil
}

// lackingError lists one cluster's missing permissions, with the verbs grouped by resource.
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

// CheckRights refuses a plan, before any change, if permissions are missing.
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

// NoteMissingRights prints the permissions that the user lacks to apply a plan. That is not an error, because another user may apply it.
func (s *Session) NoteMissingRights(ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan) error {
	if w.Given.ReadOnly || plan.Empty() && len(plan.Unreachable()) == 0 {
		return nil // an access review is a POST
	}
	if err := w.missingRights(ctx, plan, observed); err != nil {
		fmt.Fprintf(s.Narration, "note: these credentials are not sufficient to apply this plan: %v\n", err)
	}
	return ctx.Err()
}
