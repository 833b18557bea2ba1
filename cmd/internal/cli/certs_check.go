package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/certissuer"
	"quorate.dev/quorate/cmd/internal/failure"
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
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.checkCertificates(cmd.Context()) },
	}
}

func (a certsCmd) checkCertificates(ctx context.Context) error {
	w, err := a.connectRequiringTLS(ctx)
	if err != nil {
		return err
	}
	session.EnableCertMountChecks(w)
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return err
	}
	defer w.CloseTunnels()
	checked := session.NewCertificateIssuer(w).CheckReplicas(ctx, observed)
	out := view.NewCertificateList(w.Topology.Metadata.Name)
	for _, c := range checked {
		out.Add(c.Replica.String(), c.Expires, c.Problem)
		out.CAKeyUnchecked = c.CAUnread
	}
	urgent := out.AddPendingRenewals(w.Topology, planner.ReachableStates(observed), a.now())
	if a.wantsJSON() {
		err = out.WriteJSON(a.out)
	} else {
		out.WriteText(a.out)
	}
	err = errors.Join(err, certificateCheckError(w, checked, urgent))
	if withoutKey := session.NewCertificateIssuer(w).ClustersMissingCAKey(ctx); len(checked) > 0 && len(withoutKey) > 0 {
		err = errors.Join(err, failure.WithHint(fmt.Errorf("the CA private key is missing in these clusters: %s",
			strings.Join(withoutKey, ", ")),
			"if another cluster has the key, run `quorate certs rotate` to copy it. Otherwise, restore the key from a backup. If there "+
				"is no backup, replace the CA with `quorate certs rotate --ca`"))
	}
	if missing := certissuer.DescribeUnmountedCertificates(w.Topology, observed); len(missing) > 0 {
		err = errors.Join(err, failure.WithHint(fmt.Errorf("replicas cannot restart, because certificates are missing: %s",
			strings.Join(missing, "; ")), "run `quorate apply`"))
	}
	if len(checked) == 0 {
		err = errors.Join(err, failure.WithHint(errors.New("no certificate was checked, because no replica is running"),
			"run `quorate status` to see why the replicas are down"))
	}
	return errors.Join(err, session.UnreachableError(observed))
}

// certificateCheckError returns the error for certificates that are invalid or were not checked, or that expire soon while their renewed
// versions are not yet distributed.
func certificateCheckError(w *session.Clusters, checked []certissuer.CheckResult, expiring bool) error {
	var err error
	isForbidden := func(c certissuer.CheckResult) bool { return failure.MentionsPermissionDenial(c.Problem) }
	if slices.ContainsFunc(checked, isForbidden) {
		err = failure.WithHint(errors.New("some certificates were not checked, because the pods/portforward permission is missing"),
			"obtain the permissions printed by `quorate rbac --mode apply`")
	}
	if slices.ContainsFunc(checked, func(c certissuer.CheckResult) bool { return c.Problem != "" && !isForbidden(c) }) {
		advice := "run `quorate plan` to see which certificates will be reissued"
		if !w.Topology.IssuesCertificates() {
			advice = "reissue the certificates with a later expiry date. If clients use the DNS names listed above, include those names " +
				"in the new certificates"
		}
		err = failure.WithHint(errors.New("some certificates failed verification or could not be checked"), advice)
	}
	if expiring {
		err = errors.Join(err, failure.WithHint(errors.New("some certificates expire within 30 days, and their renewed versions have not "+
			"been distributed to the replicas"),
			"run `quorate certs renew`"))
	}
	return err
}
