package planner

import (
	"fmt"
	"slices"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// checkManifests refuses the faults of the built manifests that the plan would introduce. Faults that are already deployed become
// notes, so that such a deployment stays operable.
func checkManifests(ps *planState, b *planBuilder) {
	if !ps.CheckManifests {
		return
	}
	deployed := deployedFindings{state: ps, byCluster: map[*targetCluster][]manifest.Finding{}}
	var noted []manifest.Finding
	for _, s := range ps.clusters {
		if s.isUnavailable() || s.beingRemoved {
			continue
		}
		refuseDataDirectoryMoves(ps, b, s)
		for _, f := range manifest.Check(ps.Topology, s.spec, s.desired) {
			text := f.String() + ps.describeFindingSource(s, f)
			switch classifyFinding(ps, b, deployed, s, f) {
			case findingRefused:
				b.addRefusal(Refusal{Code: f.Code, Cluster: s.name, Message: s.name + ": " + text, Hint: findingRefusalHint(b, f)})
			case findingNoted:
				if !slices.ContainsFunc(noted, f.IsSameProblem) {
					noted = append(noted, f)
					b.addNote(fmt.Sprintf("%s: %s; %s [%s]", s.name, text, f.Hint, f.Code))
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

func classifyFinding(ps *planState, b *planBuilder, deployed deployedFindings, s *targetCluster, f manifest.Finding) findingVerdict {
	switch f.Code {
	case load.CodeFractionalSize:
		return findingIgnored // see refuseFractionalSizes, which also knows the sizes of the PVCs
	case load.CodeObjectTooLarge:
		return findingIgnored // quorate uses server-side apply, whose dry run checks the other limits
	case load.CodeStorageOverridden:
		if s.keepsVolumes {
			return findingIgnored // the rollback itself keeps the current size and class; see noteVolumesNotRolledBack
		}
	case load.CodeUndefinedVariable:
		return findingNoted
	case load.CodeDataNotOnPVC:
		if ps.SkipDataVolumeChecks {
			return findingNoted
		}
	case load.CodePlacementWeakened:
		return classifyPlacementFinding(ps, b, deployed, s, f)
	case load.CodeUnknownManifestField, load.CodeInvalidEnum, load.CodeDuplicateEntry:
		if isLeftToAPIServer(s, f) {
			return findingIgnored
		}
	}
	if f.Advisory || ps.IsRollback || deployed.isDeployed(s, f) {
		return findingNoted
	}
	return findingRefused
}

// classifyPlacementFinding refuses weaker scheduling rules only if they violate the survival goal. A user's own base may never have had
// the rules.
func classifyPlacementFinding(ps *planState, b *planBuilder, known deployedFindings, s *targetCluster, f manifest.Finding) findingVerdict {
	ownBase := ps.Topology.Spec.Base != ""
	switch {
	case ownBase && (len(ps.deployedWorkloads(s, f.Name)) == 0 || known.isDeployed(s, f)):
		return findingIgnored // the plan's survival goal shows the effect
	case b.plan.Goal.Guaranteed == nil, ps.IsRollback, known.isDeployed(s, f):
		return findingNoted
	}
	return findingRefused
}

// isLeftToAPIServer reports whether the cluster's own validation decides: it has rejected the object, or is newer than quorate's schema.
func isLeftToAPIServer(s *targetCluster, f manifest.Finding) bool {
	return semver.Compare(semver.MajorMinor(s.state.ServerVersion), manifest.SchemaVersion) > 0 ||
		slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool {
			return o.Ref.IsBuiltinKind(f.Kind) && o.Ref.Name == f.Name && o.Rejected != ""
		})
}

func (ps *planState) describeFindingSource(s *targetCluster, f manifest.Finding) string {
	if source := ps.FindingSources[f.Key(s.name)]; source != "" {
		return " (from " + source + ")"
	}
	return ""
}

func findingRefusalHint(b *planBuilder, f manifest.Finding) string {
	switch f.Code {
	case load.CodeDataNotOnPVC:
		return f.Hint + ". If your configuration is intentional, re-run with " + manifest.SkipDataChecksFlag
	case load.CodePlacementWeakened:
		g := b.plan.Goal.Guaranteed
		return fmt.Sprintf("%s. If your configuration is intentional, lower the survival goal to `survive: {failure: %s, whileUpdating: "+
			"%s}`", f.Hint, g.Failure, g.WhileUpdating)
	}
	return f.Hint
}
