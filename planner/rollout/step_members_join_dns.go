package rollout

import (
	"context"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// DNSNameChecker checks the DNS name of a replica that has no pod yet, and therefore no DNS record.
type DNSNameChecker interface {
	// CheckNewName returns an error if a DNS server is known not to resolve the replica's name once its pod exists. The error says how to
	// fix that server.
	CheckNewName(ctx context.Context, zone string, id regions.ReplicaID) error
}

// waitUntilNamesAreKnown precedes the addition of members. The other members could not reach a member whose name does not resolve.
func (n dnsChecker) waitUntilNamesAreKnown(ctx context.Context, ids []regions.ReplicaID) error {
	err := n.waiter().pollUntil(ctx, waitSpec{
		clusters: n.run.activeClusters(), timeout: n.waitTimeout(), pollInterval: dnsServerPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, _ error) {
			for _, id := range ids {
				if err := n.run.DNSNames.CheckNewName(ctx, n.run.Topology.Spec.DNS.Zone, id); err != nil {
					missing = append(missing, "the DNS servers to be ready for "+id.String()+": "+texts.SafeLine(err.Error()))
				}
			}
			return missing, nil
		},
	})
	return withHintIfTimedOut(err, "fix the DNS server as described above, then re-run the command. "+joinReplicaIDs(ids)+
		" was not added to the database")
}

// waitForNewRecord waits for the DNS record of a new member's pod. It covers the DNS servers that cannot be checked in advance, because
// they have no entry for a name without records.
func (n dnsChecker) waitForNewRecord(ctx context.Context, id regions.ReplicaID) error {
	failures := newStartFailureTracker(n.waitTimeout(), n.run.Now)
	err := n.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: []string{id.Cluster}, timeout: n.waitTimeout(), pollInterval: dnsPollInterval,
		pending: func(ctx context.Context, v clusterSnapshot) ([]string, error) {
			if err := failures.checkPodStart(v.states[id.Cluster], id); err != nil {
				return nil, err
			}
			return n.describePendingRecords(ctx, v, []regions.ReplicaID{id}), nil
		},
	})
	return withHintIfTimedOut(err, "if `quorate dns serve` or `quorate dns sync` runs outside the clusters, restart it with the current "+
		"topology file. Check the records with `quorate dns verify`, then re-run the command")
}
