package database

import (
	"fmt"
	"testing"
	"time"
)

// local advertises a cluster.local name, as the upstream manifests do.
func local(cluster string, n int) Replica {
	r := replica("db", cluster, n, fmt.Sprint(cluster, n), fmt.Sprint("disk-", cluster, n))
	r.Address = r.Pod + ".bank.bank.svc.cluster.local:26257"
	return r
}

// inZone advertises a name in the shared DNS zone, and has a region.
func inZone(cluster string, n int) Replica {
	r := replica("db", cluster, n, fmt.Sprint(cluster, n), fmt.Sprint("disk-", cluster, n))
	r.Locality = "region=" + cluster
	return r
}

// oneCluster returns an initialised database with three nodes in usw1.
func oneCluster(t *testing.T, named func(string, int) Replica) *World {
	t.Helper()
	w := newWorld()
	for n := range 3 {
		w.Start(named("usw1", n), epoch, epoch, fixedID)
	}
	if err := w.Init("usw10", epoch, fixedID); err != nil || len(w.Databases[0].Nodes()) != 3 {
		t.Fatalf("init: %v, with nodes %v", err, w.Databases[0].Nodes())
	}
	return w
}

func joins(w *World, r Replica) bool {
	w.Start(r, epoch, epoch, fixedID)
	w.Settle(at(1))
	return w.Ready(r.PodUID, at(1))
}

func TestOnlyANameThatLeadsToANodeLetsItJoin(t *testing.T) {
	for name, c := range map[string]struct {
		comes       Replica
		uncertified bool
		joins       bool
	}{
		"the name of a pod of the first cluster":      {comes: local("use1", 0)},
		"a name that the first cluster does not have": {comes: local("use1", 3)},
		"the same in the first cluster":               {comes: local("usw1", 3), joins: true},
		"its name in the DNS zone":                    {comes: inZone("use1", 0), joins: true},
		"with a certificate for other names":          {comes: inZone("use1", 0), uncertified: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := oneCluster(t, local)
			w.Certified = func(r Replica, host string) bool { return !c.uncertified || host != c.comes.host() }
			if got := joins(w, c.comes); got != c.joins || len(w.Databases) != 1 {
				t.Errorf("joined: %t, with %d databases", got, len(w.Databases))
			}
		})
	}
}

func TestRangesSpreadOnceThereArePlaces(t *testing.T) {
	w := oneCluster(t, inZone)
	w.Settings.HandOverFor = time.Second
	d := w.Databases[0]
	joins(w, inZone("use1", 0))
	joins(w, inZone("euw1", 0))
	if w.Unspread(d, at(10)); w.Unspread(d, at(5000)) != Copies {
		t.Error("system ranges have five voters, three of them in usw1, but count as balanced")
	}
	joins(w, inZone("use1", 1))
	if first, half, last := w.Unspread(d, at(6000)), w.Unspread(d, at(6500)), w.Unspread(d, at(7000)); first != Copies ||
		half == 0 || half >= first || last != 0 {
		t.Errorf("remaining ranges: %d, %d, %d", first, half, last)
	}
}
