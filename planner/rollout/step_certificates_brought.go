package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// concerned returns all clusters if the certificates are issued externally, because they are compared across clusters.
func (c certificatesStep) concerned() []string {
	if c.Topology.BringsCertificates() {
		return c.clusters()
	}
	return []string{c.step.Cluster}
}

// statesOf returns the states of all clusters. It clears the unverified markers of this run, whose own steps resolve them before others
// depend on them.
func (c certificatesStep) statesOf(v view) []regions.ClusterState {
	var out []regions.ClusterState
	for _, cluster := range c.clusters() {
		state := v.states[cluster]
		if state.Record.Trust.Unproven == c.Run {
			state.Record.Trust.Unproven = ""
		}
		out = append(out, state)
	}
	return out
}

// dueOfOthers returns why the replicas need externally issued certificates, or "" if they have them.
func (c certificatesStep) dueOfOthers(v view) string {
	states := c.statesOf(v)
	changed := certificates.Changed
	switch {
	case c.step.Payload.Trust:
		changed = certificates.TrustChanged
	case regions.HandsOn(c.Topology):
		changed = certificates.IssuedAnew // other steps change the CA bundle
	}
	if len(c.yetToIssue(states, false)) > 0 || changed(c.Topology, c.step.Cluster, states) {
		return "new certificates were issued"
	}
	return ""
}

// trustsEnough reports whether a step that adds CAs to the bundle has done so, even if some could be dropped by now.
func (c certificatesStep) trustsEnough(v view) bool {
	states := c.statesOf(v)
	return c.step.Payload.Trust && len(c.awaited(states)) == 0 && certificates.TrustsEnough(c.Topology, c.step.Cluster, states)
}

// awaited lists the certificates of all clusters that cert-manager has not issued yet. Their CA may be new to the replicas of other
// clusters.
func (c certificatesStep) awaited(states []regions.ClusterState) []string {
	var out []string
	for _, s := range states {
		for _, file := range certificates.Awaited(c.Topology, s.Cluster, states) {
			out = append(out, c.awaitedFile(s, file))
		}
	}
	return out
}

func (c certificatesStep) awaitedFile(s regions.ClusterState, file string) string {
	name := regions.IssuedName(c.Topology.Metadata.Name, file)
	if why := s.Certificates.Brought.Issuing[file]; why != "" {
		return fmt.Sprintf("certificate %s to be issued in %s (Certificate/%s: %s)", file, s.Cluster, name, regions.InLine(why))
	}
	return fmt.Sprintf("certificate %s to be issued in %s (see Certificate/%s)", file, s.Cluster, name)
}

// reissued lists the certificates that exist but do not match their current Certificate spec.
func (c certificatesStep) reissued(states []regions.ClusterState) []string {
	var out []string
	for _, s := range states {
		if s.Certificates == nil || s.Certificates.Brought == nil {
			continue
		}
		for _, file := range slices.Sorted(maps.Keys(s.Certificates.Brought.Issuing)) {
			if s.Certificates.Brought.Chains[file] != "" {
				out = append(out, c.awaitedFile(s, file))
			}
		}
	}
	return out
}

// proveOfOthers waits until the certificates of all clusters exist and can be distributed, and fails if those of the step's cluster are
// unusable. Only the certificates in the returned snapshot may be distributed: newer ones may come from a CA that no replica trusts yet.
func (c certificatesStep) proveOfOthers(ctx context.Context) (v view, err error) {
	var unfit []string
	var states []regions.ClusterState
	waited := false
	err = c.waits().poll(ctx, wait{
		clusters: c.clusters(), deadline: c.timeout(),
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v = c.observeAll(ctx, c.clusters())
			states = c.statesOf(v)
			unfit = planner.UnfitCertificates(c.Topology, c.Slots, c.step.Cluster, states, c.Now())
			missing := append(v.silent(c.clusters()), c.yetToIssue(states, len(unfit) > 0)...)
			waited = waited || len(missing) > 0
			if regions.HandsOn(c.Topology) && !c.step.Payload.Trust && len(missing) == 0 {
				missing = planner.Distrust(c.Topology, c.step.Cluster, states, c.Now())
			}
			return missing, nil
		},
	})
	if err == nil && len(unfit) > 0 {
		err = errors.New("the certificates in " + c.step.Cluster + " are not usable: " + strings.Join(unfit, "; "))
	}
	// The plan could not warn about this.
	if ending := planner.AuthorityEndsFirst(c.Topology, c.step.Cluster, states); err == nil && waited && ending != "" {
		c.emit(c.stepEvent(EventNote, c.step, ending))
	}
	return v, err
}

// yetToIssue lists what cert-manager has yet to issue. Unusable certificates may be the previous ones, so it includes their renewal.
func (c certificatesStep) yetToIssue(states []regions.ClusterState, unfit bool) []string {
	missing := c.awaited(states)
	if c.step.Payload.AskedAnew || unfit {
		missing = append(missing, c.reissued(states)...)
	}
	return missing
}

// reread waits until every TLS replica has received the CA bundle, and then makes it reload. The certificate that a replica presents
// proves nothing here, since it may be unchanged.
func (c certificatesStep) reread(ctx context.Context) error {
	reload := c.Profile.Certificates.Reload
	if !c.Topology.BringsCertificates() || c.Files == nil || len(reload) == 0 {
		return nil
	}
	done := map[regions.ReplicaID]string{}
	return c.waits().poll(ctx, wait{
		clusters: []string{c.step.Cluster}, deadline: c.timeout(), recheck: reloadsApart / 10,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v := c.observeAll(ctx, []string{c.step.Cluster})
			missing := v.silent([]string{c.step.Cluster})
			state := v.states[c.step.Cluster]
			if len(missing) > 0 || state.Certificates == nil {
				return missing, nil
			}
			for _, id := range c.certified(state) {
				if done[id] == state.Certificates.Trusted {
					continue
				}
				arrived, err := c.Files.Arrived(ctx, id, *state.Certificates)
				if err == nil && arrived {
					_, err = c.database().exec(ctx, id, reload, reloadsApart)
				}
				switch {
				case err != nil:
					missing = append(missing, fmt.Sprintf("pod %s to reload its CA bundle (%v)", id, err))
				case !arrived:
					missing = append(missing, "pod "+id.String()+" to receive the new CA bundle (the kubelet updates mounted Secrets "+
						"within a minute or two)")
				default:
					done[id] = state.Certificates.Trusted
				}
			}
			return missing, nil
		},
	})
}
