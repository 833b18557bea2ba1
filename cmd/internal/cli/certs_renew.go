package cli

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func certsRenewCommand(a *app) *cobra.Command {
	c := certsCmd{a}
	var how consent
	cmd := &cobra.Command{
		Use:   "renew",
		Short: "Give the replicas the certificates that are due, and change nothing else",
		Long: "renew is that part of `quorate apply` which is about certificates: it issues those that end soon, or hands on what\n" +
			"cert-manager issued. It suits a job that runs by itself, such as the one that `quorate certs schedule` prints: where the\n" +
			"clusters lack something else that the topology asks for, it is refused (exit code 12), so that an old file takes nothing\n" +
			"back. No replica restarts, but for databases that read only as they start whom they trust: there a new authority\n" +
			"restarts them, one at a time.",
		Example: "  quorate certs renew\n  quorate certs renew --auto-approve",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.renew(cmd.Context(), how) },
	}
	changeFlags(cmd, &how)
	return cmd
}

func (a certsCmd) renew(ctx context.Context, how consent) error {
	return a.change(ctx, change{consent: how, plan: func(ctx context.Context) (planned, error) {
		w, observed, err := a.session.Look(ctx, true, a.programs(!how.dryRun))
		if err != nil {
			return planned{}, err
		}
		if !w.Topology.MountsCertificates() {
			return planned{}, failure.Advise(failure.Invalid(fmt.Errorf("%s has quorate give the replicas no certificates (spec.tls.mode "+
				"is %s)", w.File, w.Topology.Spec.TLS.Mode)), "use the tools that issued the certificates of this database")
		}
		return planned{w, observed, planner.BuildRenewal(w.Input(observed))}, nil
	}})
}

func certsScheduleCommand(a *app) *cobra.Command {
	c := certsCmd{a}
	var s scheduleOptions
	cmd := &cobra.Command{
		Use:   "schedule",
		Short: "Print a CronJob that gives the replicas the certificates that are due",
		Long: "schedule prints a ConfigMap with the topology, and a CronJob that runs `quorate certs renew`; no cluster is contacted.\n" +
			"Apply them in one cluster, and again whenever the topology changes. The pod has no rights there: it works by a\n" +
			"kubeconfig in a Secret, whose users need those that `quorate rbac --mode apply` prints. How to make the Secret stands in\n" +
			"the output. A run that is refused or fails leaves a failed Job; `quorate certs check` fails 30 days before a certificate\n" +
			"ends.",
		Example: "  quorate certs schedule --cron @weekly --image registry.example.com/quorate:1 | kubectl --context use1 apply -f -",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := multierror.Append(nil, s.check()).ErrorOrNil(); err != nil {
				return failure.Invalid(err)
			}
			return c.schedule(cmd.Context(), s)
		},
	}
	s.flags(cmd, "quorate-certs-DEPLOYMENT", "quorate-certs")
	return cmd
}

func (a certsCmd) schedule(ctx context.Context, s scheduleOptions) error {
	read, err := a.session.Declare(ctx)
	if err != nil {
		return err
	}
	switch {
	case !read.Topology.MountsCertificates():
		return failure.Invalid(fmt.Errorf("quorate gives the replicas of %s no certificates (spec.tls.mode is %s)",
			read.Topology.Metadata.Name, read.Topology.Spec.TLS.Mode))
	case read.Topology.Spec.Base != "":
		return needsBase(read.Topology, "quorate certs renew")
	case s.name == "":
		s.name = "quorate-certs-" + read.Topology.Metadata.Name
	}
	run := scheduledRun{
		name: "certs", args: []any{"certs", "renew", "--auto-approve"},
		files: map[string]any{"topology.yaml": string(regions.InUTF8(read.Data))},
	}
	return a.printSchedule(run, s, "Apply this in one cluster, and again whenever the topology changes.")
}

// needsBase refuses a topology with a base directory, since a ConfigMap cannot contain one.
func needsBase(t *regions.Topology, command string) error {
	return failure.Invalid(fmt.Errorf("the topology needs %s beside it, which a ConfigMap cannot contain: build an image of your own with "+
		"both, and run `%s` in it", t.Spec.Base, command))
}
