package rollout

import (
	"cmp"
	"context"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// PeerCredentials issues the credentials of the eviction webhooks and the schedules. They never pass through the engine.
type PeerCredentials interface {
	// IssueScheduleTokens gives a cluster's tasks new tokens for the peers.
	IssueScheduleTokens(ctx context.Context, cluster string, tasks, peers []string) error
	// IssueWebhookCredentials gives a cluster's webhook new tokens for the peers. It also renews the certificate if that is due.
	IssueWebhookCredentials(ctx context.Context, cluster string, peers []string) error
}

// webhookStep issues a webhook's credentials or, with a condition, waits for the webhook.
type webhookStep struct{ stepBase }

func newWebhookAction(b stepBase) stepAction {
	return webhookStep{b}
}

func (s webhookStep) performStep(ctx context.Context) error {
	if s.step.Payload.Condition != "" {
		return s.waitUntilCalled(ctx)
	}
	return s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		if err := s.journalIntent(ctx, s.step.Summary, seen); err != nil {
			return err
		}
		if err := s.run.Webhooks.IssueWebhookCredentials(ctx, s.step.Cluster, s.step.Payload.Peers); err != nil {
			return err
		}
		return s.journalWrite("Secret/"+drains.SecretName(s.run.plan.Deployment), "")
	})
}

func (s webhookStep) waitUntilCalled(ctx context.Context) error {
	failures := newStartFailureTracker(s.waitTimeout(), s.run.Now)
	err := s.waiter().pollUntil(ctx, waitSpec{
		clusters: []string{s.step.Cluster}, timeout: s.waitTimeout(), pollInterval: dnsServerPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			state, err := s.run.observeCluster(ctx, s.step.Cluster)
			if err != nil || state.Webhook == nil {
				return nil, err
			}
			server := state.Webhook.Server
			if err := failures.checkDeploymentStart(s.step.Cluster, server.Problem, "spec.evictionWebhook.image"); err != nil {
				return nil, err
			}
			reason := cmp.Or(server.Problem.AppendTo(server.NotReadyReason()), drains.DownReason(state.Webhook, s.run.Now()))
			if len(s.run.plan.UnavailableClusters())+len(s.run.plan.RemovedClusters) == 0 {
				reason = cmp.Or(reason, texts.SafeLine(state.Webhook.Report.Problem))
			}
			if reason == "" {
				return nil, nil
			}
			return []string{"the eviction webhook in " + s.step.Cluster + " (" + reason + ")"}, nil
		},
	})
	return withHintIfTimedOut(err, "read the log of Deployment "+regions.EvictionWebhookName(s.run.plan.Deployment)+", and check that "+
		"spec.evictionWebhook.image is this version of quorate. Postpone node drains until `quorate status` shows that the webhook works")
}
