package regions

import (
	"strings"

	"quorate.dev/quorate/kustomize/profiles"
)

// The values of spec.spread.
const (
	SpreadEnabled  = "enabled"
	SpreadDisabled = "disabled"
)

func spreadModes() []string { return []string{SpreadEnabled, SpreadDisabled} }

// Spreads reports whether quorate gives the replicas of the user's own manifests their names in the zone, the seeds and their place, and
// sees to it that the data is spread as the promise needs.
func Spreads(t *Topology) bool { return t.Spec.Spread == SpreadEnabled }

// spread checks that field, and those that manifests of the user's own can follow only with it, or not at all.
func (c profileCheck) spread() {
	const path = "spec.spread"
	s := c.t.Spec
	c.oneOf(path, s.Spread, spreadModes())
	own := s.Base != "" && c.t.database().Topology.OwnBase
	switch {
	case !Spreads(c.t):
		if own && c.t.RunsListMembers() {
			c.errorf("spec.membership", codeNotForProfile, "write spread: "+SpreadEnabled+" too, or remove membership",
				"your own manifests have a fixed list of members")
		}
	case !own:
		c.errorf(path, codeNotForProfile, "remove spread", "spread is only for profile %s with a base of your own",
			strings.Join(profilesWith(func(f profiles.Facts) bool { return f.Topology.OwnBase }), " or "))
	case s.Advertised != "":
		c.errorf("spec.advertised", codeNotForProfile, "remove advertised", "with spread, replicas are known by their names in the zone")
	case c.t.DeclaresMembers():
		c.errorf(path, codeNotForProfile, "write membership: "+MembershipDynamic+" too", "members of other regions have to be let in")
	}
	for _, field := range []string{"spec.dataChecks", dataQuotaPath} {
		if own && c.t.ListsMembers() && c.written(field) {
			c.errorf(field, codeNotForProfile, "write it in the manifests of spec.base",
				"with spec.base, quorate does not use %s: your own manifests say this", field)
		}
	}
}
