package regions

import (
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// The values of spec.spread.
const (
	RegionExpansionEnabled  = "enabled"
	RegionExpansionDisabled = "disabled"
)

func regionExpansionModes() []string {
	return []string{RegionExpansionEnabled, RegionExpansionDisabled}
}

// HasRegionExpansion reports whether spec.spread is enabled: quorate then adds DNS names, seeds and locality to the user's own manifests,
// and places the data to meet the survival goal.
func HasRegionExpansion(t *Topology) bool { return t.Spec.Spread == RegionExpansionEnabled }

// validateRegionExpansion checks spec.spread, and the fields that with spec.base require it or are unsupported.
func (c profileValidator) validateRegionExpansion() {
	const path = "spec.spread"
	s := c.t.Spec
	c.validateEnum(path, s.Spread, regionExpansionModes())
	own := s.Base != "" && c.t.ProfileFacts().Topology.OwnBase
	switch {
	case !HasRegionExpansion(c.t):
		if own && c.t.HasDynamicMembership() && !c.t.HasStartupState() {
			c.errorf("spec.membership", codeNotForProfile, "also set spread: "+RegionExpansionEnabled+", or remove spec.membership",
				"with your own manifests (spec.base), `membership: dynamic` requires `spread: enabled`. Without it, your manifests "+
					"define a fixed member list")
		}
	case !own:
		c.errorf(path, codeNotForProfile, "remove spec.spread", "spec.spread (multi-region expansion) requires your own manifests "+
			"in spec.base, and profile %s",
			strings.Join(profileNamesWhere(func(f profiles.Profile) bool { return f.Topology.OwnBase }),
				" or "))
	case s.Advertised != "":
		c.errorf("spec.advertised", codeNotForProfile, "remove spec.advertised", "spec.advertised cannot be combined with `spread: "+
			"enabled`, which makes the replicas advertise DNS names in spec.dns.zone")
	case c.t.HasStaticMembership():
		c.errorf(path, codeNotForProfile, "also set membership: "+MembershipDynamic, "`spread: enabled` requires `membership: dynamic`, "+
			"so that members in other regions can join")
	}
	for _, field := range []string{"spec.dataChecks", dataQuotaPath} {
		if own && c.t.UsesMemberList() && c.isSet(field) {
			c.errorf(field, codeNotForProfile, "set it in the manifests under spec.base instead",
				"%s cannot be used with spec.base: your own manifests define this setting", field)
		}
	}
}
