package planner

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// An undo and a rebuild start the topology's image on data that another image may have written. No replica can report the version of
// that data, so the images are compared instead. A snapshot's version is checked when it is staged.

const (
	codeIncompatibleImage = "incompatible-image"
	hintAssumeDataVersion = "If you have verified that the topology's image can read the data, re-run the command with --assume-safe " +
		checkDataVersion
)

func (ps *planState) desiredImage(p *pool) string {
	return DatabaseImage(p.template, ps.Topology, ps.Profile)
}

func (ps *planState) imageOfRevision(sts *regions.StatefulSetState, name string) string {
	if at := slices.IndexFunc(sts.Revisions, func(r regions.Revision) bool { return r.Name == name }); at >= 0 {
		return DatabaseImage(sts.Revisions[at].Template, ps.Topology, ps.Profile)
	}
	return ""
}

func knownImages(images ...string) []string { return lists.Difference(images, []string{""}) }

// imageOfCurrentVolumes returns the newest image that is known to have run on a cluster's volumes, or "". A StatefulSet without
// replicas tells nothing, because every new template becomes its current revision at once.
func (ps *planState) imageOfCurrentVolumes(state regions.ClusterState) string {
	var images []string
	for _, id := range ExpectedMembers(state) {
		sts, pod := FindStatefulSet(state, id.Pool), FindPod(state, id)
		if sts == nil {
			images = append(images, pod.Image) // an orphaned pod
		} else if pod != nil && pod.Running() {
			images = append(images, ps.imageOfRevision(sts, pod.Revision))
		} else {
			images = append(images, ps.imageOfRevision(sts, sts.CurrentRevision))
		}
	}
	return slices.MaxFunc(append(knownImages(images...), ""), func(a, b string) int {
		return semver.Compare(profiles.ImageVersion(a), profiles.ImageVersion(b))
	})
}

// imagesOfCurrentVolumes returns Recovery.PreviousImages.
func (ps *planState) imagesOfCurrentVolumes() map[string]string {
	images := map[string]string{}
	for _, state := range ps.clusterStates {
		if image := ps.imageOfCurrentVolumes(state); image != "" {
			images[state.Cluster] = image
		}
	}
	return images
}

// imagesOfIncomingData returns the images that may have written the data on which a pool's replicas will start.
func (op *restoreOperation) imagesOfIncomingData(p *pool, fromSnapshot bool) []string {
	state, image := p.cluster.state, ""
	switch record := state.Stored.Restore; {
	case !op.undoes && op.isStaged():
		return knownImages(record.Image)
	case fromSnapshot:
		return nil
	case record.IsUnfinished() || op.undoes && op.hasRecord(p.cluster):
		image = record.PreviousImage
	default:
		image = op.imageOfCurrentVolumes(state)
	}
	if image != "" || p.live == nil {
		return knownImages(image)
	}
	// Without a record, as after a restore by an earlier release, any newer version in the revision history may have written it.
	return lists.Filter(lists.Map(p.live.Revisions, func(r regions.Revision) string { return op.imageOfRevision(p.live, r.Name) }),
		func(from string) bool { return isMinorDowngrade(imageChange{from, op.desiredImage(p)}) })
}

// refuseIncompatibleImage refuses a restore, undo or recovery whose replicas may be unable to start on their data.
func refuseIncompatibleImage(ps *planState, b *planBuilder) {
	recovery := b.plan.Recovery
	if b.running != nil || len(recovery.Members) == 0 || slices.Contains(ps.AssumeSafe, checkDataVersion) {
		return
	}
	op := &restoreOperation{planState: ps, id: recovery.ID, undoes: recovery.Operation == OperationUndo}
	for _, p := range ps.allPools() {
		for _, from := range op.imagesOfIncomingData(p, recovery.Snapshot != "") {
			change := imageChange{from, ps.desiredImage(p)}
			if problem := describeIncompatibility(ps.Profile.Upgrade.Path, change); problem != "" {
				b.addRefusal(Refusal{
					Code: codeIncompatibleImage, Cluster: p.cluster.name,
					Message: fmt.Sprintf("%s: the replicas would start on data from image %s, but the topology has %s, %s",
						p.cluster.name, texts.SafeValue(from), texts.SafeValue(change.to), problem),
					Hint: "set the image to " + texts.SafeValue(from) + " in the topology, and re-run the command. " +
						hintAssumeDataVersion,
				})
				return
			}
			if op.undoes && isMinorDowngrade(imageChange{change.to, from}) {
				addNoteOnce(b, fmt.Sprintf("the previous volumes were written by %s, and starting them with %s upgrades their data. To "+
					"avoid that, set the previous image in the topology", texts.SafeValue(from), texts.SafeValue(change.to)))
			}
		}
	}
}

// describeIncompatibility returns "" if the second image can start on the data of the first.
func describeIncompatibility(path *profiles.UpgradePath, change imageChange) string {
	from, to := profiles.ImageVersion(change.from), profiles.ImageVersion(change.to)
	_, digest, hasDigest := strings.Cut(change.from, "@")
	switch {
	case change.from == change.to, hasDigest && strings.HasSuffix(change.to, "@"+digest):
	case from == "" || to == "":
		return "and their versions cannot be compared"
	case isMinorDowngrade(change):
		return "which is too old to read that data"
	case evaluateUpgradePath(path, from, to).intermediate != "":
		return "which skips a required intermediate version"
	}
	return ""
}

// checkImageAgainstData is the `data-version` check.
func checkImageAgainstData(ps *planState, b *planBuilder) {
	if b.plan.Recovery != nil {
		refuseIncompatibleImage(ps, b)
		return
	}
	refuseDowngradeAfterFinalize(ps, b)
	refuseUnverifiedDowngrade(ps, b)
}
