package simulator

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// expansionMode is when a CSI driver expands a volume.
type expansionMode int

const (
	expandOnline      expansionMode = iota
	expandAtNextMount               // the volume expands immediately, but its file system only when a pod starts; no status shows this
	expandOffline                   // only while the volume is detached
)

const (
	// external-resizer retries a failed expansion with exponential backoff (--retry-interval-start, --retry-interval-max). Deleting a pod
	// does not trigger a retry (pkg/controller/controller.go, deletePod).
	resizerMinBackoff = time.Second
	resizerMaxBackoff = 5 * time.Minute
	// volumeDetachDelay is how long a volume stays attached after its pod is gone.
	volumeDetachDelay = 10 * time.Second
	// kubeletSyncPeriod is the longest time until a kubelet re-checks the volumes of a running pod.
	kubeletSyncPeriod = 90 * time.Second
)

// fakeCSIDriver simulates a cluster's CSI driver, the external-resizer and the kubelets' part of volume expansion (KEP-284, KEP-1790).
type fakeCSIDriver struct {
	*fakeCluster
	expansion      expansionMode
	failsAt        map[string]regions.ResizeStage // by PVC name: ResizeFailed or ResizeInfeasible, until the entry is removed
	maxVolumeBytes int64                          // larger sizes are infeasible; 0 means no limit

	backoff    map[string]time.Duration // the last retry interval, by PVC UID
	detachedAt map[regions.ReplicaID]time.Time
}

// requestResize changes the size that a PVC requests. The resizer reacts at once, but keeps its backoff until an expansion succeeds.
func (d *fakeCSIDriver) requestResize(pvc *fakePVC, size string) {
	pvc.size, pvc.resize = size, regions.Resize{}
	pvc.resizeRequests++
	d.recordChange()
	d.scheduleExpansion(pvc, d.sim.randomDelay(resizerMinBackoff))
}

// scheduleExpansion schedules an attempt, which is dropped if the PVC is deleted or requests another size by then.
func (d *fakeCSIDriver) scheduleExpansion(pvc *fakePVC, delay time.Duration) {
	request := pvc.resizeRequests
	d.runAfter(delay, func() {
		if pvc.resizeRequests == request && d.pvcs[pvc.volume.claimName] == pvc {
			d.controllerExpandVolume(pvc)
		}
	})
}

func (d *fakeCSIDriver) controllerExpandVolume(pvc *fakePVC) {
	switch stage := d.failsAt[pvc.volume.claimName]; {
	case stage != "":
		d.setResizeStage(pvc, stage, "the storage pool is exhausted")
	case d.maxVolumeBytes > 0 && regions.QuantityBytes(pvc.size) > d.maxVolumeBytes:
		d.setResizeStage(pvc, regions.ResizeInfeasible, "no volume is larger than "+regions.FormatQuantity(d.maxVolumeBytes))
	case d.expansion == expandOffline && (d.isAttached(pvc) || d.sim.now().Before(d.detachedAt[pvc.replica])):
		d.setResizeStage(pvc, regions.ResizeInUse, "the volume is attached to a node")
	default:
		delete(d.backoff, pvc.uid)
		d.setResizeStage(pvc, regions.ResizeOnNode, "")
		if d.expansion == expandOnline {
			d.runAfter(d.sim.randomDelay(kubeletSyncPeriod), func() { d.nodeExpandVolume(pvc) })
		}
		return
	}
	if d.backoff == nil {
		d.backoff = map[string]time.Duration{}
	}
	d.backoff[pvc.uid] = min(max(resizerMinBackoff, 2*d.backoff[pvc.uid]), resizerMaxBackoff)
	if pvc.resize.Stage == regions.ResizeInfeasible {
		d.backoff[pvc.uid] = resizerMaxBackoff
	}
	d.scheduleExpansion(pvc, d.backoff[pvc.uid])
}

// detachVolumes starts detaching the volumes of a pod that is gone.
func (d *fakeCSIDriver) detachVolumes(p *fakePod) {
	if d.detachedAt == nil {
		d.detachedAt = map[regions.ReplicaID]time.Time{}
	}
	d.detachedAt[p.id] = d.sim.now().Add(volumeDetachDelay)
}

func (d *fakeCSIDriver) setResizeStage(pvc *fakePVC, stage regions.ResizeStage, message string) {
	if pvc.resize.Stage != stage {
		d.sim.logf("%s/%s: %s", d.name, pvc.volume.claimName, stage)
		pvc.resize = regions.Resize{Stage: stage, Since: d.sim.now(), Message: message}
		d.recordChange()
	}
}

// nodeExpandVolume expands the file system if the volume is already expanded and a kubelet has mounted it.
func (d *fakeCSIDriver) nodeExpandVolume(pvc *fakePVC) {
	if pvc.resize.Stage != regions.ResizeOnNode || !d.isAttached(pvc) || d.sim.isNodeLost(pvc.replica) {
		return
	}
	d.sim.logf("%s/%s has grown to %s", d.name, pvc.volume.claimName, pvc.size)
	pvc.capacity, pvc.resize, pvc.volume.full = pvc.size, regions.Resize{}, false
	d.recordChange()
}

// mountVolumes does what a kubelet does before a pod's first container starts.
func (d *fakeCSIDriver) mountVolumes(p *fakePod) {
	for _, pvc := range d.replicaPVCs(p.id) {
		d.nodeExpandVolume(pvc)
	}
}

func (d *fakeCSIDriver) isAttached(pvc *fakePVC) bool {
	p := d.pods[pvc.replica.Pod()]
	return p != nil && p.node != noNode
}

// resizeAdmission is the API server's validation and admission of PVC expansion.
type resizeAdmission struct {
	*fakeCluster
	expansionDisallowed bool     // no StorageClass has allowVolumeExpansion
	quota               int64    // the limit on total requested bytes; 0 means no ResourceQuota
	classes             []string // nil if StorageClasses may not be read
	denied              bool     // runs may not change PVCs

	noRecovery bool // before Kubernetes 1.32: a request cannot be lowered
}

// validateResize returns the API server's rejection of a new size, or "" (ValidatePersistentVolumeClaimUpdate, and the admission plugins
// PersistentVolumeClaimResize and ResourceQuota).
func (a resizeAdmission) validateResize(pvc *fakePVC, size string) string {
	more := regions.QuantityBytes(size) - regions.QuantityBytes(pvc.size)
	switch {
	case more < 0 && a.noRecovery:
		return "spec.resources.requests.storage: Forbidden: field can not be less than previous value"
	case more < 0 && regions.QuantityBytes(size) <= regions.QuantityBytes(pvc.capacity):
		return "spec.resources.requests.storage: Forbidden: field can not be less than status.capacity"
	case more <= 0:
	case pvc.volume.deleted:
		return "spec: Forbidden: spec is immutable after creation except resources.requests for bound claims"
	case a.expansionDisallowed:
		return "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize"
	case a.quota > 0 && a.requestedBytes()+more > a.quota:
		return "exceeded quota: storage"
	}
	return ""
}

func (a resizeAdmission) requestedBytes() (bytes int64) {
	for _, pvc := range slices.Concat(slices.Collect(maps.Values(a.pvcs)), slices.Collect(maps.Values(a.retainedPVCs))) {
		bytes += regions.QuantityBytes(pvc.size)
	}
	return bytes
}

// dryRunResize dry-runs the expansion of each volume independently.
func (a resizeAdmission) dryRunResize(volumes []regions.Volume) regions.ExpansionPrecheck {
	if a.apiUnreachable {
		return regions.ExpansionPrecheck{Problem: a.newUnreachableError().Reason()}
	}
	out := regions.ExpansionPrecheck{Refused: map[string]string{}, Denied: a.denied && len(volumes) > 0, Classes: a.classes}
	if a.quota > 0 {
		out.Quotas = []regions.Quota{{Name: "storage", Resource: "requests.storage", Hard: a.quota, Used: a.requestedBytes()}}
	}
	for _, v := range volumes {
		if rejection := a.validateResize(a.pvcs[v.PVC.Name], v.Want.Size); rejection != "" && !a.denied {
			out.Refused[v.PVC.Name] = rejection
		}
	}
	return out
}
