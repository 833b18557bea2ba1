package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// reloadsApart is the minimum time between two reload commands to one replica. A kubelet takes about a minute to update a mounted Secret.
const reloadsApart = 10 * time.Second

// certificatesStep issues the certificates of one cluster, and waits until each of its TLS replicas presents the new one.
type certificatesStep struct{ stepBase }

func (c certificatesStep) satisfied(ctx context.Context) (bool, string) {
	v := c.observeAll(ctx, c.concerned())
	if len(v.silent(c.concerned())) > 0 || c.due(v) != "" || c.unproven(v) {
		return false, ""
	}
	return true, "the replica certificates in " + c.step.Cluster + " are up to date"
}

func (c certificatesStep) due(v view) string {
	present := v.states[c.step.Cluster].Certificates
	if c.Topology.BringsCertificates() {
		return c.dueOfOthers(v)
	}
	if why := certificates.DueIn(c.Topology, c.step.Cluster, present, c.Now()); why != "" || present == nil {
		return why
	}
	switch wanted := c.step.Payload; {
	case present.Generation < wanted.Generation:
		return "the CA is being rotated"
	case certificates.IssuedBefore(*present, wanted.IssuedAfter):
		return "renewal was requested"
	}
	return ""
}

func (c certificatesStep) perform(ctx context.Context) error {
	v := c.observeAll(ctx, c.concerned())
	if err := c.intend(c.step.Summary, v); err != nil {
		return err
	}
	if c.Topology.BringsCertificates() {
		var err error
		if v, err = c.proveOfOthers(ctx); err != nil {
			return err
		}
	} else if c.due(v) == "" {
		return nil // already written, but not presented yet
	}
	if err := c.doubt(ctx, v); err != nil {
		return err
	}
	if err := c.give(ctx, v); err != nil {
		return err
	}
	return c.wrote("Secret/"+regions.CertificatesName(c.Topology.Metadata.Name), "")
}

func (c certificatesStep) give(ctx context.Context, v view) error {
	switch cluster := c.step.Cluster; {
	case c.step.Payload.Trust:
		return c.HandingOn.Trust(ctx, cluster, certificates.ToTrust(c.Topology, cluster, c.statesOf(v)))
	case regions.HandsOn(c.Topology):
		return c.HandingOn.HandOn(ctx, cluster, certificates.ToHandOn(c.Topology, cluster, c.statesOf(v)))
	default:
		return c.Certificates.Issue(ctx, cluster, c.step.Payload.Generation)
	}
}

func (c certificatesStep) verify(ctx context.Context) error {
	if err := c.arrive(ctx); err != nil {
		return err
	}
	if err := c.reread(ctx); err != nil {
		return err
	}
	var trusted string
	if err := c.shown(ctx, &trusted); err != nil {
		return err
	}
	return c.prove(ctx, trusted)
}

// shown waits until every TLS replica presents its new certificate, and sets trusted to their CA bundle.
func (c certificatesStep) shown(ctx context.Context, trusted *string) error {
	reloaded := map[regions.ReplicaID]time.Time{}
	clusters := c.concerned()
	return c.waits().poll(ctx, wait{
		clusters: clusters, deadline: c.timeout(), recheck: time.Second,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v := c.observeAll(ctx, clusters)
			missing := v.silent(clusters)
			if why := c.due(v); len(missing) == 0 && why != "" && !c.trustsEnough(v) {
				missing = append(missing, fmt.Sprintf("the certificates in %s to be updated (%s)", c.step.Cluster, why))
			}
			if len(missing) > 0 {
				return missing, nil
			}
			state := v.states[c.step.Cluster]
			for _, id := range c.certified(state) {
				missing = append(missing, c.unshown(ctx, id, *state.Certificates, reloaded)...)
			}
			*trusted = state.Certificates.Trusted
			return missing, nil
		},
	})
}

// unshown returns a wait message if a replica does not present its new certificate yet, and runs the profile's reload command if there is
// one.
func (c certificatesStep) unshown(
	ctx context.Context, id regions.ReplicaID, state regions.CertificatesState, reloaded map[regions.ReplicaID]time.Time,
) []string {
	shown, err := c.Certificates.Shown(ctx, id, state)
	if err != nil {
		return []string{fmt.Sprintf("pod %s to present its certificate (%v)", id, err)}
	}
	if shown {
		return nil
	}
	if reload := c.Profile.Certificates.Reload; len(reload) > 0 && c.Now().Sub(reloaded[id]) >= reloadsApart {
		reloaded[id] = c.Now()
		if _, err := c.database().exec(ctx, id, reload, reloadsApart); err != nil {
			return []string{fmt.Sprintf("pod %s to reload its certificate (%v)", id, err)}
		}
	}
	return []string{"pod " + id.String() + " to present its new certificate (the kubelet updates mounted Secrets within a minute or two)"}
}
