package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/hashicorp/go-multierror"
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
			"renew performs only the certificate steps of `quorate apply`, so it is suitable for unattended jobs such as the CronJob " +
			"from `quorate certs schedule`. If the topology has other unapplied changes, renew exits with code 12, so that an outdated " +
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

func certsScheduleCommand(a *app) *cobra.Command {
	c := certsCmd{a}
	var s cronJobOptions
	cmd := &cobra.Command{
		Use:   "schedule",
		Short: "Print a CronJob that renews certificates on a schedule",
		Long: "Print a CronJob that runs `quorate certs renew`, and a ConfigMap with the topology and the files that it " +
			"references. No cluster is contacted.\n\n" +
			"Apply the output in one cluster, and regenerate it whenever those files change. The pod has no ServiceAccount token and " +
			"uses a kubeconfig from a Secret; the output shows how to create that Secret. The kubeconfig's users need the permissions " +
			"printed by `quorate rbac --mode apply`.\n\nA refused or failed renewal leaves a failed Job. `quorate certs check` starts " +
			"to fail 30 days before a certificate expires." + cronJobPlacementHelp,
		Example: "  quorate certs schedule --cron @weekly \\\n    --image registry.example.com/quorate:1 | kubectl --context use1 apply " +
			"-f -",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := multierror.Append(nil, s.validate()).ErrorOrNil(); err != nil {
				return failure.InvalidInput(err)
			}
			return c.printRenewalCronJob(cmd.Context(), s)
		},
	}
	s.addFlags(cmd, "quorate-certs-DEPLOYMENT", "quorate-certs")
	s.addClusterFlag(cmd)
	return cmd
}

func (a certsCmd) printRenewalCronJob(ctx context.Context, s cronJobOptions) error {
	declared, err := a.session.ReadTopology(ctx)
	if err != nil {
		return err
	}
	t := declared.Topology
	if !t.MountsCertificates() && t.Spec.EvictionWebhook == nil {
		return failure.InvalidInput(fmt.Errorf("quorate does not manage the replica certificates of deployment %s (spec.tls.mode is "+
			"\"%s\")", t.Metadata.Name, t.Spec.TLS.Mode))
	}
	s.name = cmp.Or(s.name, defaultCronJobName("quorate-certs-"+t.Metadata.Name))
	run := scheduledCommand{name: "certs", args: []any{"certs", "renew", "--auto-approve"}}
	if err := a.prepareScheduledRun(&run, declared, s); err != nil {
		return err
	}
	if command := t.Spec.Rollout.BackupCommand; len(command) > 0 && t.Spec.Rollout.MaxBackupAge() > 0 {
		a.noteProgramInImage("a renewal that restarts replicas runs rollout.backupCommand", command[0])
	}
	return a.printCronJobManifests(run, s, "Apply this in one cluster. Regenerate it whenever the topology or its files change.")
}
