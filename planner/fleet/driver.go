package fleet

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// growth is when a CSI driver expands a volume.
type growth int

const (
	whileMounted  growth = iota
	atNextMount          // the volume expands immediately, but its file system only when a pod starts; no status shows this
	whileDetached        // only while the volume is detached
)

const (
	// external-resizer retries a failed expansion with exponential backoff (--retry-interval-start, --retry-interval-max). Deleting a pod
	// does not trigger a retry (pkg/controller/controller.go, deletePod).
	resizerMinBackoff = time.Second
	resizerMaxBackoff = 5 * time.Minute
	// detachTime is how long a volume stays attached after its pod is gone.
	detachTime = 10 * time.Second
	// kubeletRound is the longest time until a kubelet re-checks the volumes of a running pod.
	kubeletRound = 90 * time.Second
)

// driver simulates a cluster's CSI driver, the external-resizer and the kubelets' part of volume expansion (KEP-284, KEP-1790).
type driver struct {
	*cluster
	grows   growth
	failsAt map[string]regions.ResizeStage // by PVC name: ResizeFailed or ResizeInfeasible, until the entry is removed
	largest int64                          // larger sizes are infeasible; 0 means no limit

	backoff    map[string]time.Duration // the last retry interval, by PVC UID
	detachedAt map[regions.ReplicaID]time.Time
}

// ask changes the size that a PVC requests. The resizer reacts at once, but keeps its backoff until an expansion succeeds.
func (d *driver) ask(of *claim, size string) {
	of.size, of.resize = size, regions.Resize{}
	of.requests++
	d.tell()
	d.retry(of, d.some(resizerMinBackoff))
}

// retry schedules an attempt, which is dropped if the PVC is deleted or requests another size by then.
func (d *driver) retry(of *claim, pause time.Duration) {
	request := of.requests
	d.after(pause, func() {
		if of.requests == request && d.claims[of.volume.claimName] == of {
			d.expand(of)
		}
	})
}

func (d *driver) expand(of *claim) {
	switch stage := d.failsAt[of.volume.claimName]; {
	case stage != "":
		d.reach(of, stage, "the storage pool is exhausted")
	case d.largest > 0 && regions.Bytes(of.size) > d.largest:
		d.reach(of, regions.ResizeInfeasible, "no volume is larger than "+regions.SizeText(d.largest))
	case d.grows == whileDetached && (d.attached(of) || d.now().Before(d.detachedAt[of.replica])):
		d.reach(of, regions.ResizeInUse, "the volume is attached to a node")
	default:
		delete(d.backoff, of.uid)
		d.reach(of, regions.ResizeOnNode, "")
		if d.grows == whileMounted {
			d.after(d.some(kubeletRound), func() { d.expandOnNode(of) })
		}
		return
	}
	if d.backoff == nil {
		d.backoff = map[string]time.Duration{}
	}
	d.backoff[of.uid] = min(max(resizerMinBackoff, 2*d.backoff[of.uid]), resizerMaxBackoff)
	if of.resize.Stage == regions.ResizeInfeasible {
		d.backoff[of.uid] = resizerMaxBackoff
	}
	d.retry(of, d.backoff[of.uid])
}

// unmount starts detaching the volumes of a pod that is gone.
func (d *driver) unmount(p *pod) {
	if d.detachedAt == nil {
		d.detachedAt = map[regions.ReplicaID]time.Time{}
	}
	d.detachedAt[p.id] = d.now().Add(detachTime)
}

func (d *driver) reach(of *claim, stage regions.ResizeStage, answer string) {
	if of.resize.Stage != stage {
		d.logf("%s/%s: %s", d.name, of.volume.claimName, stage)
		of.resize = regions.Resize{Stage: stage, Since: d.now(), Answer: answer}
		d.tell()
	}
}

// expandOnNode expands the file system if the volume is already expanded and a kubelet has mounted it.
func (d *driver) expandOnNode(of *claim) {
	if of.resize.Stage != regions.ResizeOnNode || !d.attached(of) || d.isAway(of.replica) {
		return
	}
	d.logf("%s/%s has grown to %s", d.name, of.volume.claimName, of.size)
	of.capacity, of.resize, of.volume.full = of.size, regions.Resize{}, false
	d.tell()
}

// mount does what a kubelet does before a pod's first container starts.
func (d *driver) mount(p *pod) {
	for _, of := range d.claimsOf(p.id) {
		d.expandOnNode(of)
	}
}

func (d *driver) attached(of *claim) bool {
	p := d.pods[of.replica.Pod()]
	return p != nil && p.node != nowhere
}

// admission is the API server's validation and admission of PVC expansion.
type admission struct {
	*cluster
	rigid   bool     // no StorageClass has allowVolumeExpansion
	quota   int64    // the limit on total requested bytes; 0 means no ResourceQuota
	classes []string // nil if StorageClasses may not be read
	denied  bool     // runs may not change PVCs

	noRecovery bool // before Kubernetes 1.32: a request cannot be lowered
}

// refusal returns the API server's rejection of a new size, or "" (ValidatePersistentVolumeClaimUpdate, and the admission plugins
// PersistentVolumeClaimResize and ResourceQuota).
func (a admission) refusal(of *claim, size string) string {
	more := regions.Bytes(size) - regions.Bytes(of.size)
	switch {
	case more < 0 && a.noRecovery:
		return "spec.resources.requests.storage: Forbidden: field can not be less than previous value"
	case more < 0 && regions.Bytes(size) <= regions.Bytes(of.capacity):
		return "spec.resources.requests.storage: Forbidden: field can not be less than status.capacity"
	case more <= 0:
	case of.volume.gone:
		return "spec: Forbidden: spec is immutable after creation except resources.requests for bound claims"
	case a.rigid:
		return "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize"
	case a.quota > 0 && a.used()+more > a.quota:
		return "exceeded quota: storage"
	}
	return ""
}

func (a admission) used() (bytes int64) {
	for _, of := range slices.Concat(slices.Collect(maps.Values(a.claims)), slices.Collect(maps.Values(a.keptClaims))) {
		bytes += regions.Bytes(of.size)
	}
	return bytes
}

// offer dry-runs the expansion of each volume independently.
func (a admission) offer(volumes []regions.Volume) regions.StorageOffer {
	if a.silent {
		return regions.StorageOffer{Problem: a.unreachable().Reason()}
	}
	out := regions.StorageOffer{Refused: map[string]string{}, Denied: a.denied && len(volumes) > 0, Classes: a.classes}
	if a.quota > 0 {
		out.Quotas = []regions.Quota{{Name: "storage", Resource: "requests.storage", Hard: a.quota, Used: a.used()}}
	}
	for _, v := range volumes {
		if answer := a.refusal(a.claims[v.Claim.Name], v.Want.Size); answer != "" && !a.denied {
			out.Refused[v.Claim.Name] = answer
		}
	}
	return out
}
