package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/webhook"
	"quorate.dev/quorate/planner/rollout/evictions"
	"quorate.dev/quorate/regions/kube"
)

type evictionWebhookCmd struct {
	*app
	podFlags
	listen string
}

func evictionWebhookCommand(a *app) *cobra.Command {
	c := &evictionWebhookCmd{app: a}
	cmd := &cobra.Command{
		Use:   "eviction-webhook",
		Short: "Run the admission webhook that coordinates node drains",
		Long: "Serve the admission webhook for evictions of replicas on port 10250, until interrupted.\n\n" +
			"You do not run this command yourself: spec.evictionWebhook runs it in every cluster. It reads no topology file. See " +
			"`quorate explain guides/node-upgrades`.",
		Example: "  quorate eviction-webhook --cluster use1 --namespace bank --deployment bank",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.serve(cmd.Context()) },
	}
	c.addPodFlags(cmd.Flags())
	cmd.Flags().StringVar(&c.listen, "listen", ":10250", "`address` to listen on")
	_ = cmd.Flags().MarkHidden("listen")
	return cmd
}

func (c *evictionWebhookCmd) serve(ctx context.Context) error {
	if err := c.requirePodFlags("spec.evictionWebhook"); err != nil {
		return err
	}
	c.session.Narration = io.Discard
	evictor := &session.Evictor{Session: c.session, Scope: c.scope, Profile: os.DirFS(c.profileDir)}
	options := kube.Options{Version: Version, Logger: c.log, RequestTimeout: 10 * time.Second, SkipDiagnostics: true, ExecGuard: evictor}
	local, err := c.connectLocalCluster(c.cluster, options)
	if err != nil {
		return failure.WithHint(err, "set spec.evictionWebhook in the topology, and run `quorate apply`")
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", c.listen)
	if err != nil {
		return fmt.Errorf("cannot serve the webhook: %w", err)
	}
	evictor.Local, evictor.Peers = local, kube.OpenMountedCredentials(c.credentialsDir, nil, options)
	go kube.NewTokenRenewer(local, evictor.Peers, kube.TokenRenewalScope{
		Deployment: c.scope.Deployment, Namespace: c.scope.Namespace, Now: c.now, Webhook: true,
	}).Run(ctx)
	server := &webhook.Server{
		Cluster: local, Scope: c.scope, Credentials: os.DirFS(c.credentialsDir), Now: c.now, Log: c.log,
		Queue:    &evictions.Queue{Attempt: evictor.Judge().Attempt, Block: evictor.NewBlock()},
		SelfTest: evictor.Judge().SelfTest, CheckBlock: evictor.CheckBlock,
	}
	if err := server.Serve(ctx, listener); ctx.Err() == nil {
		return err
	}
	return nil
}
