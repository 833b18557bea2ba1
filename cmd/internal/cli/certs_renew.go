package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

func certsRenewCommand(a *app) *cobra.Command {
	c := certsCmd{a}
	var approval approvalOptions
	cmd := &cobra.Command{
		Use:   "renew",
		Short: "Renew replica certificates that expire soon",
		Long: "Renew the certificates of the replicas and the eviction webhook that expire within 500 days, or distribute the " +
			"certificates that cert-manager has renewed.\n\n" +
			"renew performs only the certificate steps of `quorate apply`, so it suits other schedulers than " +
			"spec.schedules.renewal. If the topology has other unapplied changes, renew exits with code 12, so that an outdated " +
			"topology file cannot revert anything.\n\nReplicas are not restarted, unless the CA has changed and the database loads " +
			"trusted CAs only at startup. In that case they restart one at a time.",
		Example: "  quorate certs renew\n  quorate certs renew --auto-approve",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.renewCertificates(cmd.Context(), approval) },
	}
	addChangeFlags(cmd, &approval)
	addRepairOutageFlag(cmd)
	return cmd
}

func (a certsCmd) renewCertificates(ctx context.Context, approval approvalOptions) error {
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		w, observed, err := a.session.LoadAndObserve(ctx, true, session.KeepInstalledVersion, a.allowExternalPrograms(!approval.dryRun))
		if err != nil {
			return preparedPlan{}, err
		}
		if !w.Topology.MountsCertificates() && w.Topology.Spec.EvictionWebhook == nil {
			return preparedPlan{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("quorate does not manage the replica certificates "+
				"for %s "+
				"(spec.tls.mode is \"%s\")", w.File, w.Topology.Spec.TLS.Mode)), "use the tool that issued this database's certificates")
		}
		return preparePlan(ctx, w, observed, planner.BuildRenewal), nil
	}})
}
