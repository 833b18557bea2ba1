package session

import (
	"context"
	"maps"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// KeepInstalledDefaults is for a command that plans like an apply, but must not introduce a changed default.
func KeepInstalledDefaults(w *Clusters) { w.PartialInput.KeepsDefaults = true }

// KeepInstalledVersion also leaves the update of the profile's scripts pending.
func KeepInstalledVersion(w *Clusters) {
	w.PartialInput.KeepsDefaults, w.PartialInput.KeepsScripts = true, true
}

// Observe reads all clusters in parallel. If compare is set, it also diffs them against the overlays and runs the queries that a plan
// needs. Unreachable clusters are part of the result, with the reason, and cause no error.
//
// If an omitted setting must keep its installed value, Observe gives the topology that value, and reads the clusters again.
func (w *Clusters) Observe(ctx context.Context, compare bool) ([]planner.Observation, error) {
	if w.hasFixedValues || w.comparesOverlays && !compare {
		return w.observeAsRendered(ctx, compare)
	}
	if compare {
		if err := w.setInstalledValues(nil, ""); err != nil {
			return nil, err
		}
	}
	observed, err := w.observeAsRendered(ctx, compare)
	if err != nil {
		return nil, err
	}
	values, deferredBy := planner.InstalledMembership(w.PlanInput(observed)), ""
	if compare {
		values, deferredBy = w.chooseInstalledValues(ctx, observed)
	}
	if maps.Equal(values, w.Topology.Installed) {
		return observed, nil
	}
	if err := w.setInstalledValues(values, deferredBy); err != nil {
		return nil, err
	}
	return w.observeAsRendered(ctx, compare)
}

// chooseInstalledValues also returns why an apply defers the defaults that need a restart.
func (w *Clusters) chooseInstalledValues(ctx context.Context, observed []planner.Observation) (regions.InstalledValues, string) {
	in, deferredBy := w.PlanInput(observed), ""
	if w.PartialInput.EarlierDigests = nil; planner.LacksDefaults(in) {
		w.PartialInput.EarlierDigests = w.earlierDigests()
	}
	switch {
	case !planner.LacksPodDefaults(in):
	case w.savedDeferral != "":
		deferredBy = w.savedDeferral
	default:
		deferredBy = w.BuildPlan(ctx, observed, planner.Build).DefaultsObstacle()
	}
	return planner.InstalledValues(in, deferredBy != ""), deferredBy
}

// earlierDigests omits the overlays that cannot be built, because a patch depends on a default.
func (d *Deployment) earlierDigests() (digests []string) {
	for _, values := range planner.EarlierValues(d.Topology) {
		if earlier, err := d.withInstalledValues(values); err == nil {
			digests = append(digests, planner.RollbackDigest(earlier.Topology, earlier.Desired))
		}
	}
	return digests
}

// UseValuesOf renders the overlays as for a saved plan, until an observation shows which values are installed. A restart that the plan
// has deferred stays deferred.
func (w *Clusters) UseValuesOf(saved *planner.SavedPlan) error {
	w.savedDeferral = saved.DefaultsDeferredBy()
	return w.setInstalledValues(saved.Baseline.Installed, w.savedDeferral)
}

// setInstalledValues replaces the deployment instead of modifying it, because other goroutines may still use it.
func (w *Clusters) setInstalledValues(values regions.InstalledValues, deferredBy string) error {
	w.PartialInput.DefaultsDeferredBy = deferredBy
	if maps.Equal(values, w.Topology.Installed) {
		return nil
	}
	if w.waitForBuild != nil && !w.waitForBuild() {
		return nil // the caller reports why the overlays cannot be built
	}
	d, err := w.withInstalledValues(values)
	if err != nil {
		return err
	}
	w.Deployment, w.Scopes = d, maps.Clone(w.Scopes)
	for name, scope := range w.Scopes {
		scope.MemberList, scope.CertificatesIssuer = d.Topology.HasDynamicMembership(), d.Topology.Issuer()
		w.Scopes[name] = scope
	}
	return nil
}

// withInstalledValues returns a copy of the deployment whose overlays have these values. The eviction webhook has no overlays.
func (d *Deployment) withInstalledValues(values regions.InstalledValues) (_ *Deployment, err error) {
	out := *d
	if d.render != nil {
		out.Topology = d.topologyFile.Topology.WithInstalled(values) // without the clusters that are being removed
		if out.Rendering, err = d.render(out.Topology); err == nil {
			err = out.buildOverlays()
		}
	}
	out.Topology = d.Topology.WithInstalled(values)
	return &out, err
}
