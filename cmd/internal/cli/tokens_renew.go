package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/tokens"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// tokensCmd implements `tokens renew`, and the renewal of `dns credentials`.
type tokensCmd struct {
	*app
	all bool
	// asDNSCredentials keeps the JSON keys and exit codes of `dns credentials`, whose users may have no access to the webhook.
	asDNSCredentials bool
}

func tokensCommand(a *app) *cobra.Command {
	c := &tokensCmd{app: a}
	renew := &cobra.Command{
		Use:   "renew",
		Short: "Renew the tokens of the DNS servers, eviction webhooks and schedules",
		Long: "Renew the ServiceAccount tokens with which the in-cluster DNS servers, the eviction webhooks, the schedules and " +
			"the monitor reach the other clusters.\n\n" +
			"The pods renew their own tokens, but not one that expired during an outage. This command issues the tokens that are " +
			"missing, expired or past half of their lifetime. Each token is copied directly from one API server into a Secret in " +
			"another cluster, and is never printed or stored locally. The command restarts no pod and does not take the deployment " +
			"lock. Running pods load the new tokens within two minutes.\n\n" +
			"If a cluster is unreachable, the command renews the tokens among the other clusters, lists the remaining ones, and exits " +
			"with code 17. It needs the permissions of `quorate rbac --mode apply`.",
		Example: "  quorate tokens renew\n  quorate tokens renew --dry-run\n  quorate tokens renew --all --output json",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			w, err := a.session.OpenClusters(cmd.Context())
			if err != nil {
				return err
			}
			return c.renewTokens(cmd.Context(), w)
		},
	}
	addAllTokensFlag(renew, &c.all)
	addDryRunFlag(renew, a)
	return newGroupCommand("tokens", "Renew the tokens for cross-cluster API access", renew)
}

func addAllTokensFlag(cmd *cobra.Command, all *bool) {
	cmd.Flags().BoolVar(all, "all", false, "reissue all tokens, including those not due for renewal")
}

func (c tokensCmd) renewTokens(ctx context.Context, w *session.Clusters) error {
	if len(tokens.Kinds(w.Topology)) == 0 {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s has no in-cluster DNS servers, eviction webhook or schedules, so it "+
			"uses no tokens", w.File)), "renew the credentials in your kubeconfig with your provider's tools; `quorate dns sync` and "+
			"`quorate "+
			"monitor` use those")
	}
	if w.EndpointsErr != nil {
		return failure.WithHint(failure.InvalidInput(w.EndpointsErr), session.HintSetAPIServers)
	}
	w.EnableSecretReads()
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return err
	}
	states := planner.ReachableStates(observed)
	list := tokens.List(w.Topology, markSharedTokensDue(states), c.all)
	var problems *multierror.Error
	for _, kind := range tokens.Kinds(w.Topology) {
		var issueErr error
		if !c.dryRun {
			issueErr = w.RenewTokens(ctx, kind, list)
		}
		if c.asDNSCredentials && kind != tokens.DNSServer && failure.IsPermissionDenied(issueErr) {
			issueErr = nil // skippedTokensError reports it
		}
		problems = multierror.Append(problems, issueErr)
		if err := skippedTokensError(kind, list); err != nil && c.asDNSCredentials && kind != tokens.DNSServer {
			c.warn(err.Error() + ". Next: " + nextStepHint(err))
		} else {
			problems = multierror.Append(problems, err)
		}
	}
	if !c.dryRun {
		problems = multierror.Append(problems, w.RemoveObsoleteDNSTokens(ctx, states))
	}
	c.warnOfWebhookCertificates(states)
	return errors.Join(c.showTokens(w, states, list), withFallbackHint(problems.ErrorOrNil(), "fix the problems listed above, then "+
		"re-run the command"), unreachableTokensError(observed, list))
}

func (c tokensCmd) warn(text string) { fmt.Fprintln(c.err, "warning: "+text) }

// warnOfWebhookCertificates reports webhooks that new tokens alone may not restore.
func (c tokensCmd) warnOfWebhookCertificates(states []regions.ClusterState) {
	for _, s := range states {
		if w := s.Webhook; w != nil && w.Server.Exists && w.CertificateDue != "" && w.CertificateDue != regions.WebhookRenewalDue {
			c.warn(fmt.Sprintf("the eviction webhook in %s also needs a certificate (%s). Run `quorate apply` to issue it", s.Cluster,
				w.CertificateDue))
		}
	}
}

func (c tokensCmd) showTokens(w *session.Clusters, states []regions.ClusterState, list []tokens.Token) error {
	out := view.NewTokenList(w.Topology.Metadata.Name, list)
	if !c.wantsJSON() {
		out.WriteText(c.out, c.now())
		return nil
	}
	if c.asDNSCredentials {
		out.Credentials = asDNSCredentials(states, list, c.dryRun)
	}
	return out.WriteJSON(c.out)
}

// skippedTokensError returns the error for the tokens of one kind that the user may not renew, or that have no ServiceAccount.
func skippedTokensError(kind tokens.Kind, list []tokens.Token) error {
	holders := func(action tokens.Action) string {
		var clusters []string
		for _, t := range list {
			if t.Kind == kind && t.Action == action {
				clusters = append(clusters, t.Cluster)
			}
		}
		return strings.Join(slices.Compact(clusters), ", ")
	}
	if clusters := holders(tokens.Forbidden); clusters != "" {
		return failure.WithHint(fmt.Errorf("cannot renew the tokens of the %s in %s: your RBAC role does not allow it", kind.Name(),
			clusters), "apply the output of `quorate rbac --mode apply` in every cluster, then run `quorate tokens renew`")
	}
	if clusters := holders(tokens.NotInstalled); clusters != "" {
		return failure.WithHint(fmt.Errorf("cannot renew the tokens of the %s in %s: their ServiceAccounts do not exist", kind.Name(),
			clusters), "unless you deleted them to revoke the tokens, run `quorate apply`")
	}
	return nil
}

// unreachableTokensError says how many tokens are left to renew after an outage.
func unreachableTokensError(observed []planner.Observation, list []tokens.Token) error {
	err := session.UnreachableError(observed)
	left := slices.DeleteFunc(slices.Clone(list), func(t tokens.Token) bool { return t.Action != tokens.Unreachable })
	if err == nil || len(left) == len(list) {
		return err
	}
	return failure.WithHint(fmt.Errorf("cannot check or renew %d of %d tokens: %w", len(left), len(list), err),
		"when all clusters are reachable again, run `quorate tokens renew`")
}
