package cli

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	gosync "sync"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
)

func dnsApplyCommand(a *app) *cobra.Command {
	c := dnsPublishCmd{a}
	var approved bool
	var o dns.Options
	cmd := &cobra.Command{
		Use:   "apply",
		Short: "Update the DNS records on your own DNS servers, then exit",
		Long: "Update the zones on your own DNS servers (RFC 2136) to match the running pods.\n\n" +
			"The command shows the same changes as `quorate dns plan`, prompts for approval, and applies them. Without a terminal, pass " +
			"--auto-approve. After approval it plans again; if the changes differ from those you approved, it writes nothing and exits " +
			"with code 1.\n\nA DNS name that another writer modifies concurrently is skipped and reported (exit code 1). If too many " +
			"names of one cluster would be deleted, nothing is written (exit code 12). If a cluster is unreachable, its records are " +
			"left unchanged and the other records are updated (exit code 17).",
		Example: "  quorate dns apply\n  quorate dns apply --auto-approve --output json",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.dnsApply(cmd.Context(), o, approved) },
	}
	cmd.Flags().BoolVar(&approved, "auto-approve", false, "skip the approval prompt")
	addDNSUpdateFlags(cmd, &o)
	addDryRunFlag(cmd, a)
	return cmd
}

func (a dnsPublishCmd) dnsApply(ctx context.Context, o dns.Options, approved bool) error {
	if a.dryRun {
		return a.dnsPlan(ctx, o, false)
	}
	if !approved && !a.inTerminal {
		return failure.WithHint(failure.InvalidInput(errors.New("dns apply requires approval, but standard input is not a terminal")),
			"review the output of `quorate dns plan`, then re-run the command with --auto-approve")
	}
	p, err := a.buildUpdatePlan(ctx, o)
	if err != nil {
		return err
	}
	if a.wantsJSON() {
		err = view.WriteDNSPlanJSONLine(a.out, p.toView())
	} else {
		view.WriteDNSPlan(a.out, a.stdoutStyle(), p.toView())
	}
	if err != nil {
		return err
	}
	planErr := p.planError()
	if hasErrorType[failure.UnsafePlanError](planErr) || p.changeCount() == 0 {
		return errors.Join(planErr, p.conflictError())
	}
	if !approved {
		if p, err = a.promptAndReplan(ctx, p, o); err != nil {
			return err
		}
		planErr = p.planError() // report on the plan that is applied, not the one that was shown
	}
	failed, err := a.applyZoneChanges(ctx, p)
	return errors.Join(err, failed, p.conflictError(), planErr)
}

// promptAndReplan prompts for approval and then plans again, because an IP address may have moved to another pod in the meantime. It
// fails if the changes differ.
func (a dnsPublishCmd) promptAndReplan(ctx context.Context, shown *dnsUpdatePlan, o dns.Options) (*dnsUpdatePlan, error) {
	if err := a.confirmYes(ctx, "Update these DNS zones? Only 'yes' is accepted: "); err != nil {
		return nil, err
	}
	current, err := planZoneUpdates(ctx, shown.clusters, shown.targets, o)
	if err != nil {
		return nil, err
	}
	if !current.hasSameChanges(shown) {
		return nil, failure.WithHint(errors.New("the clusters or DNS zones changed after the plan was shown; no DNS record was written"),
			"re-run the command to review the new plan")
	}
	return current, nil
}

func (p *dnsUpdatePlan) hasSameChanges(other *dnsUpdatePlan) bool {
	return slices.EqualFunc(p.zonePlans(), other.zonePlans(), func(a, b sync.ZonePlan) bool { return reflect.DeepEqual(a.Sets, b.Sets) })
}

// applyZoneChanges updates all DNS servers in parallel, and reports the outcome for each name.
func (a dnsPublishCmd) applyZoneChanges(ctx context.Context, p *dnsUpdatePlan) (failed, err error) {
	outcomes := make([][]sync.Outcome, len(p.targets))
	var group gosync.WaitGroup
	for i, t := range p.targets {
		group.Go(func() { outcomes[i] = sync.Apply(ctx, t, p.plans[i]) })
	}
	group.Wait()
	var results []view.DNSUpdateResult
	failures := 0
	for _, o := range slices.Concat(outcomes...) {
		r := view.DNSUpdateResult{Server: o.Server, Zone: o.Zone, Name: o.Name}
		if o.Err != nil {
			failures++
			r.Error = o.Err.Error()
		}
		results = append(results, r)
	}
	if a.wantsJSON() {
		err = view.WriteDNSUpdateJSONLines(a.out, results)
	} else {
		view.WriteDNSUpdateResults(a.out, a.stdoutStyle(), results)
	}
	if failures > 0 {
		failed = failure.WithHint(fmt.Errorf("failed to update %d of %d DNS names; see the errors above", failures, len(results)),
			"fix these problems, then re-run the command")
	}
	return failed, err
}

// conflictError returns the error for names that cannot be published because of conflicting records.
func (p *dnsUpdatePlan) conflictError() error {
	n := 0
	for _, zone := range p.zonePlans() {
		n += len(zone.Obstacles)
	}
	switch n {
	case 0:
		return nil
	case 1:
		return failure.WithHint(errors.New("1 DNS name cannot be published; see the conflict above"),
			"remove the conflicting DNS records, or pass --overwrite NAME to replace them")
	}
	return failure.WithHint(fmt.Errorf("%d DNS names cannot be published; see the conflicts above", n),
		"remove the conflicting DNS records, or replace them by passing --overwrite NAME for each DNS name")
}
