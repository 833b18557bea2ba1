package regions

// HoldsData reports whether the database is known to have data: a record says that it was initialised or installed, or some
// replica serves already. In a static cluster a member may be ready before there is a database, so there a majority of the
// declared replicas has to be ready.
func HoldsData(t *Topology, states []ClusterState) bool {
	ready := 0
	for _, s := range states {
		if s.Record.Database.ClusterID != "" || s.Record.Database.Installed != "" {
			return true
		}
		for _, pod := range s.Pods {
			if pod.Up() {
				ready++
			}
		}
	}
	if t.ListsMembers() {
		return ready > len(t.Replicas())/2
	}
	return ready > 0
}

// DeclaresMembers reports whether the database's members are exactly the declared replicas, from the first start of any of them
// on: a static cluster, in which each member gets the list of all. A replica that was never created is a member that is down.
func (t *Topology) DeclaresMembers() bool { return t.ListsMembers() && !t.RunsListMembers() }

// Emptied reports whether a cluster had replicas before and has nothing now: the database has data, the record of another
// cluster says that this one is part of the deployment, and it answers without any record, StatefulSet, pod or volume claim of
// its own. Its declared replicas are members that are down, since the database still counts on them.
//
// A cluster that a run adds gets its own record first. If it looks the same all the same, it is safe to treat it as emptied.
func Emptied(t *Topology, cluster string, states []ClusterState) bool {
	pinned, empty := false, false
	for _, s := range states {
		if s.Cluster == cluster {
			empty = s.Empty()
			continue
		}
		pinned = pinned || s.Record.Clusters[cluster] != ""
	}
	return pinned && empty && HoldsData(t, states)
}
