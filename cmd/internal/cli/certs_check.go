package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/issuing"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
)

func certsCheckCommand(a *app) *cobra.Command {
	c := certsCmd{a}
	return &cobra.Command{
		Use:   "check",
		Short: "Verify the certificate that each replica serves",
		Long: "Verify the certificate that each running replica serves.\n\n" +
			"check opens a TLS connection to each replica through its API server. It verifies that the certificate is currently valid, " +
			"is trusted by the replicas in all clusters, and covers every DNS name used to reach the replica. Certificates are listed " +
			"in order of expiry. It also checks that each region still has the CA private key, and that the key belongs to the CA that " +
			"the replicas trust.\n\nExits with code 1 if a check fails.",
		Example: "  quorate certs check\n  quorate certs check --output json",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.check(cmd.Context()) },
	}
}

func (a certsCmd) check(ctx context.Context) error {
	w, err := a.openSecure(ctx)
	if err != nil {
		return err
	}
	session.MissCertificates(w)
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	if err := w.WrongClusters(observed); err != nil {
		return err
	}
	defer w.CloseTunnels()
	checked := session.CertificatesOf(w).Check(ctx, observed)
	out, wrong := view.NewCertificates(w.Topology.Metadata.Name), false
	for _, c := range checked {
		out.Add(c.Replica.String(), c.Ends, c.Problem)
		wrong = wrong || c.Problem != ""
	}
	urgent := out.AddWaiting(w.Topology, planner.States(observed), a.now())
	if a.json() {
		err = out.JSON(a.out)
	} else {
		out.Text(a.out)
	}
	err = errors.Join(err, unfit(w, wrong, urgent))
	if unkept := session.CertificatesOf(w).Unkept(ctx); len(checked) > 0 && len(unkept) > 0 {
		err = errors.Join(err, failure.Advise(fmt.Errorf("the CA private key is missing in these clusters: %s", strings.Join(unkept, ", ")),
			"if another cluster has the key, run `quorate certs rotate` to copy it. Otherwise, restore the key from a backup. If there "+
				"is no backup, replace the CA with `quorate certs rotate --ca`"))
	}
	if missed := issuing.Missed(w.Topology, observed); len(missed) > 0 {
		err = errors.Join(err, failure.Advise(fmt.Errorf("replicas cannot restart, because certificates are missing: %s",
			strings.Join(missed, "; ")), "run `quorate apply`"))
	}
	if len(checked) == 0 {
		err = errors.Join(err, failure.Advise(errors.New("no certificate was checked, because no replica is running"),
			"run `quorate status` to see why the replicas are down"))
	}
	return errors.Join(err, session.Silence(observed))
}

// unfit returns the error for certificates that are invalid, or that expire soon while their renewed versions are not yet distributed.
func unfit(w *session.Clusters, wrong, urgent bool) error {
	var err error
	if wrong {
		advice := "run `quorate plan` to see which certificates will be reissued"
		if !w.Topology.IssuesCertificates() {
			advice = "reissue the certificates with a later expiry date. If clients use the DNS names listed above, include those names " +
				"in the new certificates"
		}
		err = failure.Advise(errors.New("some certificates failed verification or could not be checked"), advice)
	}
	if urgent {
		err = errors.Join(err, failure.Advise(errors.New("some certificates expire within 30 days, and their renewed versions have not "+
			"been distributed to the replicas"),
			"run `quorate certs renew`"))
	}
	return err
}
