package simulator

import (
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// Every simulated cluster has a PodDisruptionBudget with maxUnavailable 1 for the database's pods.

// evictionBlockDuration is how long a cluster blocks evictions unless the block is renewed.
const evictionBlockDuration = 2 * time.Minute

type evictionsPort struct{ *simulatedRun }

func (p evictionsPort) Block(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	c := p.sim.clusters[cluster]
	var evicting []regions.ReplicaID
	err := p.sendWrite(ctx, c, "refuse-evictions", func() error {
		c.evictionsBlockedUntil = p.sim.now().Add(evictionBlockDuration)
		for _, q := range c.sortedPods() {
			if q.evicted && !q.terminating {
				evicting = append(evicting, q.id)
			}
		}
		return nil
	})
	return evicting, err
}

func (p evictionsPort) Release(ctx context.Context, cluster string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "allow-evictions", func() error {
		c.evictionsBlockedUntil = time.Time{}
		return nil
	})
}

// fakeWebhook is a cluster's eviction webhook. It works as soon as it has its Deployment and its credentials.
type fakeWebhook struct {
	hasCertificate bool
	peers          []string // for which it has tokens
	waiting        []regions.WaitingEviction
}

func (p evictionsPort) IssueWebhookCredentials(ctx context.Context, cluster string, peers []string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "webhook", func() error {
		p.checkLockAndIntent(cluster, "webhook")
		c.webhook.hasCertificate, c.webhook.peers = true, append(c.webhook.peers, peers...)
		return nil
	})
}

func (c *fakeCluster) webhookState() *regions.EvictionWebhookState {
	if c.sim.topology.Spec.EvictionWebhook == nil {
		return nil
	}
	state := &regions.EvictionWebhookState{CertificateDue: "there is no certificate"}
	for _, peer := range c.webhook.peers {
		state.Server.Credentials = append(state.Server.Credentials, regions.Credential{Cluster: peer})
	}
	_, state.Server.Exists = c.objects[regions.ObjectRef{
		APIVersion: "apps/v1", Kind: "Deployment", Namespace: c.clusterSpec().Namespace,
		Name: regions.EvictionWebhookName(c.sim.topology.Metadata.Name),
	}]
	if s := &state.Server; c.webhook.hasCertificate {
		s.Seen, s.Desired, s.Updated, s.Total, s.Ready, state.CertificateDue = true, 2, 2, 2, 2, ""
		state.Report = regions.EvictionWebhookReport{Probed: c.sim.now(), Reached: true, Waiting: slices.Clone(c.webhook.waiting)}
	}
	return state
}
