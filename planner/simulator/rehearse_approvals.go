package simulator

import "quorate.dev/quorate/regions"

// approveRun approves a run in the given regions, because a rehearsal does not wait for approval.
func (f *Simulator) approveRun(regions []string, run string) {
	f.mutateLocked(func() {
		for _, c := range f.clusters {
			approved := map[string]string{}
			for _, region := range regions {
				approved[region] = run
			}
			c.stateConfigMap.Control.Approved = approved
		}
	})
}

func withoutMaintenanceWindows(topology *regions.Topology) *regions.Topology {
	out := *topology
	out.Spec.Rollout.Windows = nil
	return &out
}
