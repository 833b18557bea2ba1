package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/schedules"
)

// PermissionContext returns the offline facts that determine which permissions are needed in a cluster.
func (d *Deployment) PermissionContext(c regions.Cluster) access.TargetCluster {
	execs, usesHTTP := commandTransports(d.Profile)
	client, transfer := d.Profile.Client, d.Profile.Hooks.LeadershipTransfer
	inClusterDNS := d.Topology.InClusterDNSServer() != nil
	others := slices.DeleteFunc(d.ClusterNames(), func(name string) bool { return name == c.Name })
	return access.TargetCluster{
		HostNetwork: d.Topology.UsesHostNetwork(), ProbeLoadBalancer: d.Topology.UsesLoadBalancers(), ReadPool: d.Topology.ReadPool(),
		Deployment: d.Topology.Metadata.Name, Namespace: c.Namespace, Objects: d.Desired[c.Name],
		ReadsZoneLabel: d.Topology.Spec.Locality.Zone == "podLabel",
		Secure:         d.Topology.MountsCertificates(), BringsCertificates: d.Topology.HasExternalCertificates(),
		CertificatesIssued: d.certManagerFiles(), CertificatesHandedOn: regions.DistributesCertificates(d.Topology),
		UsesUserCertificates: regions.HasRegionExpansion(d.Topology) && d.Topology.Spec.TLS.Mode == regions.TLSSecret,
		KeepsCA:              d.Topology.IssuesCertificates() && slices.Contains(d.Topology.CAClusters(), c.Name),
		Inside:               inClusterDNS, Others: others, ServesDNS: !inClusterDNS && len(d.Topology.ExternalDNSServers()) == 0 ||
			len(d.Topology.RFC2136Publishers()) > 0,
		ListsMembers: d.Topology.HasDynamicMembership(), IsBeingRemoved: c.IsBeingRemoved, Proxies: d.Topology.Spec.Endpoints != nil,
		Webhook:         d.Topology.Spec.EvictionWebhook != nil,
		Tasks:           lists.Map(schedules.Tasks(d.Topology), func(k schedules.Task) string { return k.Name }),
		GeneratesSecret: len(d.Profile.GeneratedSecrets) > 0, ChecksImage: d.Profile.Upgrade.ImageCheck != nil,
		ArchiveSecret: cmp.Or(d.Topology.Spec.Archive, &regions.Archive{}).Secret,
		ImportSecret:  d.importSecret(), ConnectionSecrets: d.Topology.ConnectionSecretNames(), PasswordSecrets: d.passwordSecrets(),
		Execs: execs, UsesHTTP: usesHTTP, NeedsProfileApproval: d.Topology.UsesProfileDirectory(),
		LoadBalancers: d.Topology.MayHaveLoadBalancers(), ProbesHairpin: d.Topology.UsesLoadBalancers() && !inClusterDNS,
		ClientUsesHTTP: client != nil && client.RunsOnLeader() && transfer != nil && transfer.Query.HTTP != nil,
	}
}

// commandTransports reports whether a run may execute programs in replicas, and whether it may send HTTP requests to them.
func commandTransports(p profiles.Profile) (execs, usesHTTP bool) {
	p.Client, p.Snapshots = nil, nil // these have their own RBAC modes
	for _, command := range profiles.Commands(p) {
		invocation, _ := profiles.ParseCommand(command.Argv) // validated when the profile was loaded
		execs, usesHTTP = execs || invocation.HTTP == nil, usesHTTP || invocation.HTTP != nil
	}
	return execs, usesHTTP
}

func withObservedState(target access.TargetCluster, o planner.Observation) access.TargetCluster {
	if o.Unreachable != "" {
		return target // with its namespace and state unknown, assume that all permissions are needed
	}
	target.CreatesNamespace = !o.State.NamespaceExists
	target.Recorded = o.State.Stored.Exists
	target.Owned = o.State.Stored.Inventory
	target.LoadBalancers = target.LoadBalancers || len(o.State.LoadBalancers) > 0
	return target
}

// missingPermissions checks in parallel that the user has the permissions that a plan needs, and lists all missing ones in one error. It
// ignores unreachable clusters, which the observation reports.
func (w *Clusters) missingPermissions(ctx context.Context, plan *planner.Plan, observed []planner.Observation) error {
	modes := []access.Mode{access.Mode(plan.RBACMode()), access.Volumes, access.Resize, access.Schedules}
	topology, observed := w.withClustersToCleanUp(plan, observed)
	missing := make([]map[access.Mode][]access.Requirement, len(observed))
	var group sync.WaitGroup
	pacer := newClusterPacer(runtime.GOMAXPROCS(0))
	for i, o := range observed {
		cluster, _ := topology.ClusterByName(o.Cluster)
		if cluster.IsBeingRemoved && (o.Unreachable != "" || o.State.IsEmpty()) {
			continue // the plan does nothing there
		}
		group.Go(func() {
			target := withObservedState(w.PermissionContext(cluster), o)
			pvcs, volumes := plan.ModifiesRetainedVolumes(o.State)
			needs := [][]access.Requirement{access.Requirements(modes[0], target), access.VolumeRequirements(target, pvcs, volumes), nil}
			if plan.ResizesVolumesIn(o.Cluster) {
				needs[2] = access.Requirements(access.Resize, target)
			}
			needs = append(needs, access.AdministratorRequirements(target, plan.WrittenObjects(o.Cluster)))
			var denied []regions.Permission
			pacer.run(func() { denied = w.queryMissingPermissions(ctx, o, slices.Concat(needs...)) })
			missing[i] = map[access.Mode][]access.Requirement{}
			for at, mode := range modes {
				missing[i][mode] = access.MissingRequirements(needs[at], denied)
			}
		})
	}
	group.Wait()
	var problems *multierror.Error
	for i, o := range observed {
		for _, mode := range modes {
			if needs := missing[i][mode]; len(needs) > 0 {
				problems = multierror.Append(problems, w.missingPermissionsError(o.Cluster, mode, needs))
			}
		}
	}
	return problems.ErrorOrNil()
}

// queryMissingPermissions returns nil if the cluster does not respond.
func (w *Clusters) queryMissingPermissions(ctx context.Context, o planner.Observation, needs []access.Requirement) []regions.Permission {
	alreadyUnreachable := o.Unreachable != ""
	if alreadyUnreachable { // the observation was forbidden or timed out, so do not wait long again
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, unreachableClusterTimeout)
		defer cancel()
	}
	denied, err := w.ByName[o.Cluster].MissingPermissions(ctx, access.PermissionsOf(needs))
	if err == nil {
		return denied
	}
	// otherwise the observation already reports it
	_, unreachable := errors.AsType[*kube.Unreachable](err)
	if !unreachable && !alreadyUnreachable && !errors.Is(ctx.Err(), context.Canceled) {
		w.Log.WarnContext(ctx, "could not check the permissions of these credentials", "cluster", o.Cluster, "err", err)
	}
	return nil
}

// missingPermissionsError lists one cluster's missing permissions, with the verbs grouped by resource.
func (w *Clusters) missingPermissionsError(cluster string, mode access.Mode, needs []access.Requirement) error {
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
	if mode == access.Schedules {
		return fmt.Errorf("cluster %s: the schedules need cluster-scoped objects that the user of this kubeconfig context may not "+
			"write:%s\n"+
			"  a cluster administrator installs them with: quorate rbac --mode %s --cluster %s -f %s | kubectl apply -f -", cluster,
			text.String(), mode, cluster, file)
	}
	if regions.IsClusterBeingRemoved(w.Topology, cluster) || slices.Contains(w.PartialInput.CleanUp, cluster) {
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

// RequirePermissions refuses a plan, before any change, if permissions are missing.
func (s *Session) RequirePermissions(ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan) error {
	if w.job != nil || plan.Empty() && len(plan.UnreachableOrTerminating()) == 0 { // a Job has its own role
		return nil
	}
	if err := w.missingPermissions(ctx, plan, observed); err != nil {
		err := failure.UnsafePlan(fmt.Errorf("refused: missing permissions (nothing was changed): %w", err))
		return failure.WithHint(err, "obtain these permissions, then re-run the command")
	}
	return ctx.Err()
}

// WarnMissingPermissions prints the permissions that the user lacks to apply a plan. That is not an error, because another user may apply
// it.
func (s *Session) WarnMissingPermissions(ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan) error {
	if w.PartialInput.ReadOnly || plan.Empty() && len(plan.UnreachableOrTerminating()) == 0 {
		return nil // an access review is a POST
	}
	if err := w.missingPermissions(ctx, plan, observed); err != nil {
		fmt.Fprintf(s.Narration, "note: these credentials are not sufficient to apply this plan: %v\n", err)
	}
	return ctx.Err()
}
