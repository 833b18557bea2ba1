package fleet

import "quorate.dev/quorate/regions"

// approve approves a run in the given regions, because a rehearsal does not wait for approval.
func (f *Fleet) approve(regions []string, run string) {
	f.do(func() {
		for _, c := range f.clusters {
			approved := map[string]string{}
			for _, region := range regions {
				approved[region] = run
			}
			c.record.Control.Approved = approved
		}
	})
}

func atAnyTime(topology *regions.Topology) *regions.Topology {
	out := *topology
	out.Spec.Rollout.Windows = nil
	return &out
}
