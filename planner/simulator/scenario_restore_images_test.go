package simulator

import (
	"testing"

	"quorate.dev/quorate/regions"
)

// restoreOlderVersion upgrades the database, and restores a snapshot with the image from before the upgrade.
func (d *disaster) restoreOlderVersion() {
	d.install()
	d.mustApply(d.file.withImage(etcdImageV2), "upgrade")
	d.mustRecover(restoreRequest("first"), "restore")
}

func TestUndoNeedsTheImageOfThePreviousVolumes(t *testing.T) {
	t.Parallel()
	for _, recorded := range []bool{true, false} { // earlier releases recorded no image
		runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
			d.restoreOlderVersion()
			for _, cluster := range rolloutOrder {
				d.editStateConfigMap(cluster, func(r *regions.StateConfigMap) {
					if r.Restore.PreviousImage != etcdImageV2 || r.Restore.Image != etcdImageV1 {
						t.Errorf("%s recorded %+v", cluster, r.Restore)
					}
					if !recorded {
						r.Restore.PreviousImage = ""
					}
				})
			}
			d.assertRefused(d.prepareRecovery(undoRequest(), "refused"), "incompatible-image")
			d.file = d.file.withImage(etcdImageV2)
			d.mustRecover(undoRequest(), "undo")
			d.assertServes(d.file, "a b")
		})
	}
}

func TestRecoveryNeedsAnImageThatReadsTheSurvivingVolumes(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		d.loseRegions(eastOnly...)
		request := confirmUnfenced(recoverRequest(eastOnly...))
		for _, tag := range []string{"v3.5.30", "v3.8.0", "latest"} {
			d.file = d.file.withImage("example.com/etcd:" + tag)
			d.assertRefused(d.prepareRecovery(request, tag), "incompatible-image")
		}
		d.file = d.file.withImage("mirror.example.com/etcd:v3.6.17")
		d.mustRecover(request, "recover")
	})
}

func TestResumedRestoreNeedsTheImageThatStagedIt(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd().withImage(etcdImageV2), func(d *disaster) {
		d.install()
		d.runAndCrashAfterWrite(d.prepareRecovery(restoreRequest("first"), "killed"), "set-rollout")
		d.file = d.file.withImage(etcdImageV1)
		d.assertRefused(d.prepareRecovery(restoreRequest("first"), "resumed"), "incompatible-image")
	})
}

func TestFailedUndoResumesWithACorrectedTemplate(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		d.mustRecover(restoreRequest("first"), "restore")
		d.crashOnImage(etcdImageV1)
		if d.prepareRecovery(undoRequest(), "crashes").executePlan() == nil {
			t.Fatal("the undo succeeded although all members crash")
		}
		d.file = d.file.withImage(etcdImagePatched)
		d.mustRecover(undoRequest(), "corrected")
		d.assertServes(d.file, "a b")
		d.assertConverged(d.file)
	})
}

// Fencing and cleaning up apply no overlay, so a change in the topology file is not another client's edit of the pod template.
func TestSplitBrainEndsDespiteAnUnappliedImage(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		bringBack := d.loseRegions(eastOnly...)
		d.mustRecover(confirmUnfenced(recoverRequest(eastOnly...)), "recover")
		bringBack()
		d.file = d.file.withImage(etcdImagePatched)
		d.mustRecover(keepRequest(eastOnly...), "keep")
		d.mustRun(d.prepareCleanUp(d.file.withoutLostClusters(eastOnly...), "clean-up", eastOnly...))
	})
}
