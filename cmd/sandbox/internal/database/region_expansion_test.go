package database

import (
	"fmt"
	"testing"
	"time"
)

// replicaWithClusterLocalName advertises a cluster.local name, as the upstream manifests do.
func replicaWithClusterLocalName(cluster string, n int) Replica {
	r := newTestReplica("db", cluster, n, fmt.Sprint(cluster, n), fmt.Sprint("disk-", cluster, n))
	r.Address = r.Pod + ".bank.bank.svc.cluster.local:26257"
	return r
}

// replicaWithCrossClusterName advertises a name in the shared DNS zone, and has a region.
func replicaWithCrossClusterName(cluster string, n int) Replica {
	r := newTestReplica("db", cluster, n, fmt.Sprint(cluster, n), fmt.Sprint("disk-", cluster, n))
	r.Locality = "region=" + cluster
	return r
}

// newSingleClusterSimulation returns an initialised database with three nodes in usw1.
func newSingleClusterSimulation(t *testing.T, newReplica func(string, int) Replica) *Simulation {
	t.Helper()
	w := newTestSimulation()
	for n := range 3 {
		w.StartNode(newReplica("usw1", n), testStartTime, testStartTime, fixedClusterID)
	}
	if err := w.InitCluster("usw10", testStartTime, fixedClusterID); err != nil || len(w.Databases[0].CurrentNodes()) != 3 {
		t.Fatalf("init: %v, with nodes %v", err, w.Databases[0].CurrentNodes())
	}
	return w
}

func tryJoinNode(w *Simulation, r Replica) bool {
	w.StartNode(r, testStartTime, testStartTime, fixedClusterID)
	w.JoinPendingNodes(timeAtMillis(1))
	return w.IsPodReady(r.PodUID, timeAtMillis(1))
}

func TestNodeJoinsOnlyIfReachableAtAdvertisedHost(t *testing.T) {
	for name, c := range map[string]struct {
		joining      Replica
		certMismatch bool
		joins        bool
	}{
		"the name of a pod of the first cluster":      {joining: replicaWithClusterLocalName("use1", 0)},
		"a name that the first cluster does not have": {joining: replicaWithClusterLocalName("use1", 3)},
		"the same in the first cluster":               {joining: replicaWithClusterLocalName("usw1", 3), joins: true},
		"its name in the DNS zone":                    {joining: replicaWithCrossClusterName("use1", 0), joins: true},
		"with a certificate for other names":          {joining: replicaWithCrossClusterName("use1", 0), certMismatch: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSingleClusterSimulation(t, replicaWithClusterLocalName)
			w.CertificateCoversHost = func(r Replica, host string) bool { return !c.certMismatch || host != c.joining.advertisedHost() }
			if got := tryJoinNode(w, c.joining); got != c.joins || len(w.Databases) != 1 {
				t.Errorf("joined: %t, with %d databases", got, len(w.Databases))
			}
		})
	}
}

func TestRangesRebalanceOnceRegionsHaveEnoughNodes(t *testing.T) {
	w := newSingleClusterSimulation(t, replicaWithCrossClusterName)
	w.Settings.DecommissionDuration = time.Second
	d := w.Databases[0]
	tryJoinNode(w, replicaWithCrossClusterName("use1", 0))
	tryJoinNode(w, replicaWithCrossClusterName("euw1", 0))
	if w.CountRangesAtRiskOfRegionLoss(d, timeAtMillis(10)); w.CountRangesAtRiskOfRegionLoss(d,
		timeAtMillis(5000)) != RangeReplicasPerNode {
		t.Error("system ranges have five voters, three of them in usw1, but count as balanced")
	}
	tryJoinNode(w, replicaWithCrossClusterName("use1", 1))
	if first, half, last := w.CountRangesAtRiskOfRegionLoss(d, timeAtMillis(6000)), w.CountRangesAtRiskOfRegionLoss(d,
		timeAtMillis(6500)), w.CountRangesAtRiskOfRegionLoss(d, timeAtMillis(7000)); first != RangeReplicasPerNode ||
		half == 0 || half >= first || last != 0 {
		t.Errorf("remaining ranges: %d, %d, %d", first, half, last)
	}
}
