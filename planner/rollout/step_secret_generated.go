package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner/database/sharedsecret"
	"quorate.dev/quorate/regions"
)

// GeneratedSecrets stores the Secret with a profile's generatedSecrets.
type GeneratedSecrets interface {
	// ReadSecret returns no data if the Secret does not exist.
	ReadSecret(ctx context.Context, cluster string) (map[string]string, error)
	WriteSecret(ctx context.Context, cluster string, data map[string]string) error
	// RandomValue returns a new password.
	RandomValue() string
}

// generatedSecretStep copies the Secret to the clusters in its payload. It generates a value only if no cluster has one.
type generatedSecretStep struct{ stepBase }

func newGeneratedSecretAction(b stepBase) stepAction {
	return generatedSecretStep{b}
}

func (g generatedSecretStep) performStep(ctx context.Context) error {
	keys, name, copies := g.run.Profile.GeneratedSecrets, regions.GeneratedSecretName(g.run.Topology.Metadata.Name), sharedsecret.Copies{}
	for _, cluster := range g.run.plan.ReachableClusters() {
		data, err := g.run.Secrets.ReadSecret(ctx, cluster)
		if err != nil {
			return fmt.Errorf("cannot read Secret %s in %s: %w", name, cluster, err)
		}
		copies[cluster] = data
	}
	data, err := copies.Agreed(keys)
	if err != nil {
		return fmt.Errorf("cannot use Secret %s: %w. Delete the copies that the running pods do not use, then re-run the command",
			name, err)
	}
	for _, key := range keys {
		switch unavailable := g.run.plan.UnavailableClusters(); {
		case data[key] != "":
		case len(unavailable) > 0 && !g.run.plan.Lifecycle().IsNew():
			return fmt.Errorf("no available cluster has key %s of Secret %s, but %s may have it. Copy the Secret from there, or re-run "+
				"the command when all clusters are available", key, name, unavailable[0])
		case !g.run.plan.Lifecycle().IsNew():
			g.emitNote("warning: no cluster had " + key + ", so it has a new value. If pods use an earlier one, run `quorate restart`")
			fallthrough
		default:
			data[key] = g.run.Secrets.RandomValue()
		}
	}
	if err := g.journalIntent(ctx, g.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	for _, cluster := range copies.Outdated(keys, data) {
		if !slices.Contains(g.step.Payload.Peers, cluster) {
			continue
		}
		if err := g.run.Secrets.WriteSecret(ctx, cluster, data); err != nil {
			return fmt.Errorf("cannot write Secret %s in %s: %w", name, cluster, err)
		}
	}
	return g.journalWrite("Secret/"+name, "")
}
