package planner

import (
	"fmt"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// refuseInstallationDuringMove limits the additional region that a profile's layout allows to a database that already runs.
func refuseInstallationDuringMove(ps *planState, b *planBuilder) {
	want := ps.Topology.ProfileFacts().Layout
	voting := regions.WithoutClusters(regions.WithoutRemovedClusters(ps.Topology), ps.Topology.ReadOnlyClusters())
	if n := len(voting.Spec.Regions); want.Regions > 0 && n > want.Regions && !ps.stage.IsInstalled() {
		b.addRefusal(Refusal{
			Code: load.CodeUnsupportedLayout, Hint: fmt.Sprintf("list %d regions in the topology", want.Regions),
			Message: fmt.Sprintf("the database cannot be installed in %d regions: %s", n, texts.SafeLine(want.Reason)),
		})
	}
}
