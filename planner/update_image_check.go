package planner

import (
	"fmt"
	"slices"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
)

// checkUpdatedImages runs the profile's image check before anything is applied, for each pool in which a running replica gets another
// image. A replica that is down does not count, so that its repair never waits for the check.
func checkUpdatedImages(ps *planState, b *planBuilder) {
	if !ps.stage.IsInstalled() {
		return
	}
	addImageChecks(ps, b, func(p *pool) bool {
		image := DatabaseImage(p.template, ps.Topology, ps.Profile)
		return slices.ContainsFunc(p.outdatedOrdinals(), func(ordinal int) bool {
			pod := p.findPod(ordinal)
			return pod != nil && pod.Running() && DatabaseImage(p.templateOfReplica(ordinal), ps.Topology, ps.Profile) != image
		})
	})
	b.endChainAsBarrier()
}

// checkFirstImages runs the image check for the pools that have no replicas yet. It needs their namespace and ServiceAccount.
func checkFirstImages(ps *planState, b *planBuilder) {
	addImageChecks(ps, b, func(p *pool) bool { return !ps.stage.IsInstalled() || p.members == 0 && p.want > 0 })
}

func addImageChecks(ps *planState, b *planBuilder, needsCheck func(*pool) bool) {
	var checks []string
	for _, p := range ps.allPools() {
		if s := p.cluster; ps.Profile.Upgrade.ImageCheck != nil && !s.isUnavailable() && !s.beingRemoved && needsCheck(p) {
			image := DatabaseImage(podTemplate(s.desiredStatefulSet(p.name)), ps.Topology, ps.Profile)
			checks = append(checks, b.addStep(Step{
				ID: s.name + "/check-image/" + p.name, Kind: KindHook, Cluster: s.name, Region: s.region,
				Summary: "Check image " + texts.SafeValue(image) + " in " + s.name,
				Why:     "runs in a temporary pod, before any replica uses it",
				Payload: Payload{Hook: HookCheckImage, Pool: p.name, Bootstraps: ps.createsEmptyDatabase()},
			}, b.chainDependencies()...))
		}
	}
	if len(checks) > 0 {
		b.chainTail = checks
	}
}

// createsEmptyDatabase is false for a restore, a recovery, and an installation on retained volumes.
func (ps *planState) createsEmptyDatabase() bool {
	if ps.restoreSource != nil || ps.IsRollback {
		return false
	}
	if ps.Topology.HasDynamicMembership() {
		return ps.mayBootstrap()
	}
	return ps.stage.IsNew() && !ps.restoring && !slices.ContainsFunc(ps.clusters, (*targetCluster).hasPodsOrPVCs)
}

// checkSidecarUpgrades refuses a sidecar image that skips a required version, or that is older than the sidecar's data.
func checkSidecarUpgrades(ps *planState, b *planBuilder) {
	for _, sidecar := range ps.Profile.Sidecars {
		var running, desired []string
		for _, p := range ps.allPools() {
			desired = append(desired, sidecarImage(p.template, sidecar.Name))
			for ordinal := 0; p.live != nil && ordinal < p.liveReplicas(); ordinal++ {
				running = append(running, sidecarImage(p.templateOfReplica(ordinal), sidecar.Name))
			}
		}
		running = lists.Difference(lists.SortedUnique(running), []string{""})
		for _, to := range lists.Difference(lists.SortedUnique(desired), []string{""}) {
			if sidecar.UpgradePath != nil && len(running) > 0 {
				checkSidecarUpgrade(b, sidecar, running, to)
			}
		}
	}
}

func checkSidecarUpgrade(b *planBuilder, sidecar profiles.Sidecar, running []string, image string) {
	to := profiles.ImageVersion(image)
	isNewer := func(from string) bool {
		return semver.Compare(semver.MajorMinor(profiles.ImageVersion(from)), semver.MajorMinor(to)) > 0
	}
	if to != "" && len(lists.Filter(running, isNewer)) == len(running) {
		b.addRefusal(Refusal{
			Code: "sidecar-downgrade", Hint: "keep the sidecar's current minor version in the topology",
			Message: fmt.Sprintf("sidecar %s cannot be downgraded to %s, because all replicas run a later minor version", sidecar.Name, to),
		})
	}
	for _, from := range lists.Difference(running, []string{image}) {
		switch v := evaluateUpgradePath(sidecar.UpgradePath, profiles.ImageVersion(from), to); {
		case v.intermediate != "":
			b.addRefusal(Refusal{
				Code:    "skipped-version",
				Message: fmt.Sprintf("sidecar %s cannot be upgraded directly from %s to %s", sidecar.Name, profiles.ImageVersion(from), to),
				Hint:    "upgrade the sidecar to " + describeIntermediateRelease(v.intermediate) + " first",
			})
		case v.unknown:
			b.addNote(fmt.Sprintf("quorate does not know whether sidecar %s can be upgraded directly from %s to %s: check its "+
				"documentation first", sidecar.Name, profiles.ShortImage(from), profiles.ShortImage(image)))
		}
	}
}

// sidecarImage returns "" if the pod template has no such container.
func sidecarImage(template map[string]any, name string) string {
	for _, key := range []string{"initContainers", "containers"} {
		containers, _ := specOf(template)[key].([]any)
		for _, c := range containers {
			if c, _ := c.(map[string]any); c["name"] == name {
				image, _ := c["image"].(string)
				return image
			}
		}
	}
	return ""
}
