package planner

import (
	"fmt"
	"slices"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/manifest"
	"quorate.dev/quorate/regions"
)

// checkManifests refuses the faults of the built manifests that the plan would introduce. Faults that are already deployed become
// notes, so that such a deployment stays operable.
func checkManifests(pic *picture, d *draft) {
	if !pic.CheckManifests {
		return
	}
	deployed := deployedFaults{pic: pic, bySite: map[*site][]manifest.Finding{}}
	var noted []manifest.Finding
	for _, s := range pic.sites {
		if s.away() || s.leaves {
			continue
		}
		refuseDataMoves(pic, d, s)
		for _, f := range manifest.Check(pic.Topology, s.cluster, s.desired) {
			text := f.String() + pic.describeFindingSource(s, f)
			switch judgeFinding(pic, d, deployed, s, f) {
			case findingRefused:
				d.refuse(Refusal{Code: f.Code, Cluster: s.name, Message: s.name + ": " + text, Hint: refusalHint(d, f)})
			case findingNoted:
				if !slices.ContainsFunc(noted, f.SameFault) {
					noted = append(noted, f)
					d.note(fmt.Sprintf("%s: %s; %s [%s]", s.name, text, f.Hint, f.Code))
				}
			case findingIgnored:
			}
		}
	}
}

type findingVerdict int

const (
	findingIgnored findingVerdict = iota
	findingNoted
	findingRefused
)

func judgeFinding(pic *picture, d *draft, deployed deployedFaults, s *site, f manifest.Finding) findingVerdict {
	switch f.Code {
	case regions.CodeFractionalSize:
		return findingIgnored // see refuseFractionalSizes, which also knows the sizes of the PVCs
	case regions.CodeStorageOverridden:
		if s.keepsVolumes {
			return findingIgnored // the rollback itself keeps the current size and class; see noteKeptVolumes
		}
	case regions.CodeUndefinedVariable:
		return findingNoted
	case regions.CodeDataNotOnPVC:
		if pic.SkipDataVolumeChecks {
			return findingNoted
		}
	case regions.CodePlacementWeakened:
		return judgePlacement(pic, d, deployed, s, f)
	case regions.CodeUnknownManifestField, regions.CodeInvalidEnum, regions.CodeDuplicateEntry:
		if leftToAPIServer(s, f) {
			return findingIgnored
		}
	}
	if pic.GoesBack || deployed.has(s, f) {
		return findingNoted
	}
	return findingRefused
}

// judgePlacement refuses weaker scheduling rules only if they violate the survival goal. A user's own base may never have had the rules.
func judgePlacement(pic *picture, d *draft, deployed deployedFaults, s *site, f manifest.Finding) findingVerdict {
	ownBase := pic.Topology.Spec.Base != ""
	switch {
	case ownBase && (len(pic.deployedWorkloads(s, f.Name)) == 0 || deployed.has(s, f)):
		return findingIgnored // the plan's survival goal shows the effect
	case d.plan.Promise.Guaranteed == nil, pic.GoesBack, deployed.has(s, f):
		return findingNoted
	}
	return findingRefused
}

// leftToAPIServer reports whether the cluster's own validation decides: it has rejected the object, or is newer than quorate's schema.
func leftToAPIServer(s *site, f manifest.Finding) bool {
	return semver.Compare(semver.MajorMinor(s.state.ServerVersion), manifest.SchemaVersion) > 0 ||
		slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool {
			return o.Ref.Is(f.Kind) && o.Ref.Name == f.Name && o.Rejected != ""
		})
}

func (pic *picture) describeFindingSource(s *site, f manifest.Finding) string {
	if source := pic.FindingSources[f.Key(s.name)]; source != "" {
		return " (from " + source + ")"
	}
	return ""
}

func refusalHint(d *draft, f manifest.Finding) string {
	switch f.Code {
	case regions.CodeDataNotOnPVC:
		return f.Hint + ". If your configuration is intentional, re-run with " + manifest.SkipDataChecksFlag
	case regions.CodePlacementWeakened:
		g := d.plan.Promise.Guaranteed
		return fmt.Sprintf("%s. If your configuration is intentional, lower the survival goal to `survive: {failure: %s, whileUpdating: "+
			"%s}`", f.Hint, g.Failure, g.WhileUpdating)
	}
	return f.Hint
}
