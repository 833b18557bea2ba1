package regions

// The values of spec.spread.
const (
	RegionExpansionEnabled  = "enabled"
	RegionExpansionDisabled = "disabled"
)

// HasRegionExpansion reports whether spec.spread is enabled: quorate then adds DNS names, seeds and locality to the user's own manifests,
// and places the data to meet the survival goal.
func HasRegionExpansion(t *Topology) bool { return t.Spec.Spread == RegionExpansionEnabled }
