package simulator

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// sickness is what is wrong with one pod. Readiness, serving and voting fail independently of each other.
type sickness struct {
	unready        bool // the readiness probe fails
	sidecarCrashes bool // a container that has no part in the database crash-loops
	lags           bool // the replica votes and acknowledges commits, but fails the health check
	serverDown     bool // the container runs, but the database in it does not
	crashes        bool // the database container crash-loops
}

func (s sickness) failsReadiness() bool { return s.unready || s.sidecarCrashes || s.crashes }

// makeSick sets the function that decides each pod's sickness, now and whenever a container starts. The caller must hold f.mu.
func (f *Simulator) makeSick(sicknessOf func(*fakePod) sickness) {
	f.sicknessOf, f.lastExternalChange = sicknessOf, f.now()
	for _, name := range f.clusterNames() {
		for _, p := range f.clusters[name].sortedPods() {
			if !p.isProcessRunning() || p.terminating {
				continue
			}
			switch p.diagnose(); {
			case p.sickness.crashes:
				p.failContainer(reasonCrashLoop)
			case p.sickness.serverDown:
				f.databaseOf(p.id).onReplicaDown(p.id)
			}
			if p.sickness.failsReadiness() {
				p.markUnready()
			}
		}
	}
}

func (p *fakePod) diagnose() {
	if p.sim.sicknessOf != nil {
		p.sickness = p.sim.sicknessOf(p)
	}
}

// isSick is true for any pod that the simulator knows to be unready or unhealthy.
func (p *fakePod) isSick() bool {
	return !p.isUp() || p.sickness != sickness{} || p.sim.database.partitioned[p.id]
}

// votesInSidecar reports whether the pod's voter runs although its database does not.
func (p *fakePod) votesInSidecar() bool {
	if p == nil || !p.sickness.crashes && !p.sickness.serverDown {
		return false
	}
	d := p.sim.declaredDatabase()
	return d != nil && d.profile.Hooks.Voting != nil && !p.terminating && !p.isOnLostNode() && p.dataVolume.isIntact()
}

// reportContainers adds what the kubelet reports about the containers.
func (p *fakePod) reportContainers(state *regions.PodState) {
	if state.Container = regions.ContainerStopped; p.phase == "Running" && p.waiting == "" {
		state.Container = regions.ContainerRunning
	}
	if !p.ready {
		state.DownSince = p.unreadySince
	}
	if p.sickness.sidecarCrashes && state.Container == regions.ContainerRunning {
		state.Waiting = reasonCrashLoop
	}
	if p.votesInSidecar() {
		state.Sidecars = map[string]regions.ContainerState{p.sim.declaredDatabase().profile.Hooks.Voting.Sidecar: regions.ContainerRunning}
	}
}

// canRun reports whether the container of a command runs. It returns false for a nil pod.
func (p *fakePod) canRun(argv []string) bool {
	return p.canExec() || isVoteCommand(argv) && p.votesInSidecar()
}

// isLagging reports whether the replica's pod has that sickness.
func (f *Simulator) isLagging(id regions.ReplicaID) bool {
	if f.sicknessOf == nil || f.clusters[id.Cluster] == nil {
		return false
	}
	p := f.clusters[id.Cluster].pods[id.Pod()]
	return p != nil && p.sickness.lags
}

// healthyReplicas omits the lagging ones from the reachable replicas.
func (d *databaseState) healthyReplicas() []regions.ReplicaID {
	return slices.DeleteFunc(d.reachableReplicas(), d.sim.isLagging)
}

// isStarting reports whether a running replica of an existing database does not serve yet.
func (d *databaseState) isStarting(id regions.ReplicaID) bool {
	m := d.replicaStatuses[id]
	return d.hasData && m != nil && !m.up
}

// finishSickStartup lets the database start in a pod that does not become ready, or the pod become ready without it.
func (p *fakePod) finishSickStartup() {
	if !p.sickness.serverDown {
		p.sim.databaseOf(p.id).onReplicaUp(p.id)
	}
	if p.ready = !p.sickness.failsReadiness(); p.ready {
		p.readySince = p.sim.now()
	}
	p.recordChange()
	p.enqueueSync()
}
