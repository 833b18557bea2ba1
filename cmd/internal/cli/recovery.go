package cli

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/edit"
)

// recoveryRun is what `quorate backup restore` and `quorate recover` share.
type recoveryRun struct {
	*app
	approval  approvalOptions
	selection session.LostClusterSelection
	request   planner.RecoveryRequest
	savedCA   caFiles
	// snapshot is the file to restore, if any.
	snapshot snapshotfile.File
	// membershipEdit changes a static member list to a dynamic one.
	membershipEdit topologyEdit
	prepared       preparedPlan
}

func (r *recoveryRun) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&r.selection.Lost, "lost", nil, "declare these `REGIONS` (or clusters) permanently lost, and continue "+
		"without them")
	cmd.Flags().StringSliceVar(&r.request.Unfenced, "confirm-unfenced", nil, "confirm that quorate cannot stop the replicas in these lost "+
		"`CLUSTERS`. They restart when their region returns")
	cmd.Flags().BoolVar(&r.planOptions.GitOpsSuspended, "gitops-suspended", false, "confirm that Argo CD or Flux is suspended, so that "+
		"quorate can overwrite the fields that it manages")
	cmd.Flags().StringArrayVar(&r.planOptions.ForceManagers, "force-manager", nil, "overwrite conflicting fields owned by the field "+
		"manager `NAME` (repeatable)")
	cmd.Flags().StringVar(&r.savedCA.caCertFile, "ca-certificate", "", "PEM `file` with the saved CA's certificate, if no cluster has "+
		"the CA any more. Existing client certificates then stay valid")
	cmd.Flags().StringVar(&r.savedCA.caKeyFile, "ca-key", "", "PEM `file` with the saved CA's unencrypted private key")
	cmd.Flags().BoolVar(&r.planOptions.NewCA, "new-ca", false, "create a new CA if the database's PVCs remain but its CA is lost. Every "+
		"client then needs a new certificate")
	cmd.MarkFlagsRequiredTogether("ca-certificate", "ca-key")
	cmd.MarkFlagsMutuallyExclusive("ca-certificate", "new-ca")
	addChangeFlags(cmd, &r.approval)
}

// runRecovery plans and runs the request. prepare is called with the topology, before any cluster is contacted.
func (r *recoveryRun) runRecovery(ctx context.Context, c changeRequest, prepare func(session.TopologyFile) error) error {
	if err := r.validatePlanOptions(false); err != nil {
		return err
	}
	c.approvalOptions, r.request.Prompts = r.approval, !r.approval.autoApprove && !r.approval.dryRun
	c.buildPlan = func(ctx context.Context) (preparedPlan, error) {
		file, err := r.session.ReadTopology(ctx)
		if err == nil {
			err = prepare(file)
		}
		if err == nil {
			err = r.planRecovery(ctx, file)
		}
		return r.prepared, err
	}
	beforeRun := c.afterApproval
	c.afterApproval = func() error {
		if err := r.writeMembershipEdit(); err != nil || beforeRun == nil {
			return err
		}
		return beforeRun()
	}
	err := r.planAndRun(ctx, c)
	if hasFinished(err) && !r.approval.dryRun && !r.prepared.plan.Empty() {
		r.reportResult(ctx)
	}
	return err
}

func (r *recoveryRun) planRecovery(ctx context.Context, file session.TopologyFile) (err error) {
	if file, err = r.withDynamicMembership(file); err != nil {
		return err
	}
	p := &r.prepared
	if p.clusters, p.observed, r.request.Lost, err = r.session.ObserveForRecovery(ctx, file, r.selection); err != nil {
		return err
	}
	if others := lists.Difference(r.request.Unfenced, r.request.Lost); len(others) > 0 {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("--confirm-unfenced: %q is not one of the lost clusters", others[0])),
			"pass the names of clusters, not regions. Without the flag, the plan lists the clusters that need it")
	}
	if err := r.useSavedCA(ctx); err != nil {
		return err
	}
	p.clusters.Snapshot = r.snapshot
	p.plan = p.clusters.BuildPlan(ctx, p.observed, func(in planner.Input) *planner.Plan { return planner.BuildRecovery(in, r.request) })
	if recovery := p.plan.Recovery; !recovery.ReplacesData {
		p.clusters.IsMaintenance = true
	}
	if info, err := os.Stat(r.snapshot.Path); err == nil {
		name, modified := texts.SafeValue(r.snapshot.Path), info.ModTime()
		if r.snapshot.Entry != "" {
			name, modified = texts.SafeValue(r.snapshot.Entry)+" in "+name, r.snapshot.EntryModified
		}
		p.plan.Notes = slices.Concat([]string{fmt.Sprintf("the snapshot is %s (%d bytes, modified %s, %s)", name, r.snapshot.Size,
			modified.UTC().Format(time.RFC3339), r.request.Snapshot)}, r.snapshot.Warnings(), p.plan.Notes)
	}
	if r.changesMembership() {
		p.plan.Notes = append(p.plan.Notes, "this plan also sets `membership: dynamic` in "+r.membershipEdit.file+", because the static "+
			"member list no longer applies. Commit that change")
	}
	return nil
}

func (r *recoveryRun) useSavedCA(ctx context.Context) error {
	saved, err := r.savedCA.readUserProvidedCA()
	if err != nil || saved == nil {
		return err
	}
	if err := requireBuiltInCA(r.prepared.clusters); err != nil {
		return err
	}
	return r.prepared.clusters.UseSavedCA(ctx, saved, r.prepared.observed)
}

// withDynamicMembership edits the topology in memory if its database has a static member list that quorate renders.
func (r *recoveryRun) withDynamicMembership(file session.TopologyFile) (session.TopologyFile, error) {
	if !file.Topology.HasStaticMembership() || file.Topology.Spec.Base != "" {
		return file, nil
	}
	edited, err := edit.SetDynamicMembership(file.Data)
	parsed := file
	if err == nil {
		parsed, err = session.ParseTopology(edited, file.File, r.session.AlsoRead...)
	}
	if err != nil {
		return file, failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot set `membership: dynamic` in %s: %w", file.File, err)),
			"add `membership: dynamic` under spec, then re-run the command")
	}
	r.membershipEdit = topologyEdit{file: file.File, before: file.Data, after: edited}
	return parsed, nil
}

func (r *recoveryRun) changesMembership() bool {
	plan := r.prepared.plan
	return r.membershipEdit.hasChanges() && (plan.Recovery.ReplacesData || len(plan.RemovedClusters) > 0)
}

func (r *recoveryRun) writeMembershipEdit() error {
	if !r.changesMembership() {
		return nil
	}
	_, err := scaleCmd{r.app}.writeEditedTopology(r.membershipEdit)
	return err
}

// describeRestoredData states which revision or point the database now has.
func (r *recoveryRun) describeRestoredData(ctx context.Context) (lines []string) {
	const retained = "The previous volumes are retained: `quorate volumes` lists them."
	w, recovery := r.prepared.clusters, r.prepared.plan.Recovery
	record := w.LastRestore(ctx)
	switch {
	case !recovery.ReplacesData || record == nil || record.Data == nil || record.Undone:
		return nil
	case w.Profile.Archive != nil:
		origin, _ := w.QueryOrigin(ctx) // the run has printed it too
		return append(describeOrigin(origin), "Later commits may be lost. "+retained)
	}
	later := "Writes after that revision are not in the snapshot."
	if record.Snapshot == "" {
		later = "Later writes may be lost."
	}
	lines = append(lines, fmt.Sprintf("Restored %s. %s The database continues at revision %d, so clients must re-list their "+
		"keys and restart their watches.", record.Data, later, record.Data.StartRevision))
	if recovery.Overwrites {
		lines = append(lines, retained)
	}
	return lines
}

// reportResult states the result, and what is left to do.
func (r *recoveryRun) reportResult(ctx context.Context) {
	recovery, lines := r.prepared.plan.Recovery, r.describeRestoredData(ctx)
	next := "Next: take a backup with `quorate backup create FILE`. Then replace"
	if r.prepared.clusters.Profile.Archive != nil {
		next = "Next: replace"
	}
	if recovery.NewCA {
		lines = append(lines, "The database has a new CA. Give every client a new certificate and ca.crt with `quorate certs client NAME`.")
	}
	if recovery.Controller != "" && r.planOptions.GitOpsSuspended {
		lines = append(lines, "Keep "+recovery.Controller+" suspended until it has fetched a commit with the output of `quorate render` "+
			"for the resulting deployment. See `quorate explain guides/disaster-recovery#under-argo-cd-or-flux`.")
	}
	if len(r.prepared.plan.RemovedClusters) > 0 {
		lines = append(lines, next+" the lost clusters in "+r.prepared.clusters.File+", and run `quorate apply`.")
	}
	if len(recovery.Stopped) > 0 {
		lines = append(lines, "To delete the fenced clusters' objects and CA keys, or before you add them again, run `quorate apply "+
			"--clean-up "+strings.Join(recovery.Stopped, " --clean-up ")+"`.")
	}
	for _, line := range lines {
		view.WriteWrappedLines(r.err, r.stderrStyle(), line)
	}
}

// confirmUnfenced prompts for the name of each lost cluster whose replicas may keep running. --auto-approve never skips this: the plan is
// refused instead.
func (a *app) confirmUnfenced(ctx context.Context, recovery *planner.Recovery) error {
	if recovery == nil {
		return nil
	}
	for _, cluster := range recovery.Unconfirmed {
		view.WriteWrappedLines(a.err, a.stderrStyle(), "quorate cannot stop the replicas in "+cluster+". They may be serving now, and "+
			"they restart when the region returns. Clients that reach them, also through any proxies in that cluster, would "+
			"then use a second database.")
		if err := a.confirmAnswer(ctx, "To declare cluster "+cluster+" lost anyway, type its name: ", cluster); err != nil {
			return err
		}
	}
	return nil
}

func parseReplicaIDs(flag string, names []string) ([]regions.ReplicaID, error) {
	var ids []regions.ReplicaID
	for _, name := range names {
		id, err := regions.ParseReplicaID(name)
		if err != nil {
			return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("%s: %w", flag, err)), "specify the replica as CLUSTER/POD, such "+
				"as use1/bank-2")
		}
		ids = append(ids, id)
	}
	return slices.Clip(ids), nil
}
