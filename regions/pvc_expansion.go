package regions

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/internal/texts"
)

// VolumeTemplate is one of a StatefulSet's volumeClaimTemplates, with the two fields that quorate can change.
type VolumeTemplate struct {
	Name  string
	Size  string // a Kubernetes quantity
	Class string // empty for the cluster's default StorageClass
}

// VolumeTemplatesOf returns a StatefulSet's volumeClaimTemplates, in order.
func VolumeTemplatesOf(sts map[string]any) []VolumeTemplate {
	var out []VolumeTemplate
	templates, _ := nestedMap(sts, "spec")["volumeClaimTemplates"].([]any)
	for _, item := range templates {
		pvc, _ := item.(map[string]any)
		name, _ := nestedMap(pvc, "metadata")["name"].(string)
		size := quantityString(nestedMap(pvc, "spec", "resources", "requests")["storage"])
		out = append(out, VolumeTemplate{name, size, claimClass(pvc)})
	}
	return out
}

// SameVolumeTemplates reports whether two lists are equal, comparing sizes by value.
func SameVolumeTemplates(a, b []VolumeTemplate) bool {
	return slices.EqualFunc(a, b, VolumeTemplate.equal)
}

func (v VolumeTemplate) equal(other VolumeTemplate) bool {
	return v.Name == other.Name && v.Class == other.Class && QuantityBytes(v.Size) == QuantityBytes(other.Size)
}

// WithVolumeTemplates returns a StatefulSet whose volumeClaimTemplates have the size and class of the same-named entries of volumes. It
// does not modify its input.
func WithVolumeTemplates(sts map[string]any, volumes []VolumeTemplate) map[string]any {
	out := sts
	for i, own := range VolumeTemplatesOf(sts) {
		at := slices.IndexFunc(volumes, func(v VolumeTemplate) bool { return v.Name == own.Name })
		if at < 0 || own.equal(volumes[at]) {
			continue
		}
		templates, _ := nestedMap(out, "spec")["volumeClaimTemplates"].([]any)
		pvc, _ := templates[i].(map[string]any)
		pvc = withNestedField(pvc, volumes[at].Size, "spec", "resources", "requests", "storage")
		if own.Class != volumes[at].Class {
			pvc = withPVCClass(pvc, volumes[at].Class)
		}
		templates = slices.Clone(templates)
		templates[i] = pvc
		out = withNestedField(out, templates, "spec", "volumeClaimTemplates")
	}
	return out
}

func nestedMap(object map[string]any, path ...string) map[string]any {
	for _, key := range path {
		object, _ = object[key].(map[string]any)
	}
	return object
}

// withNestedField returns a copy of the object with one field set. An empty string deletes the field.
func withNestedField(object map[string]any, value any, path ...string) map[string]any {
	out := map[string]any{}
	maps.Copy(out, object)
	switch text, isText := value.(string); {
	case len(path) > 1:
		out[path[0]] = withNestedField(nestedMap(object, path[0]), value, path[1:]...)
	case isText && text == "":
		delete(out, path[0])
	default:
		out[path[0]] = value
	}
	return out
}

// quantityString returns a quantity as a string; YAML also allows a plain number of bytes.
func quantityString(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case int:
		return FormatQuantity(int64(v))
	case int64:
		return FormatQuantity(v)
	case float64:
		if v != math.Trunc(v) {
			return strconv.FormatFloat(v, 'f', -1, 64)
		}
		return FormatQuantity(int64(v))
	}
	return ""
}

// QuantityBytes returns a Kubernetes quantity in bytes, or 0 if it is invalid.
func QuantityBytes(quantity string) int64 {
	q, err := resource.ParseQuantity(quantity)
	if err != nil {
		return 0
	}
	return q.Value()
}

// FormatQuantity formats bytes as a Kubernetes quantity, such as 200Gi.
func FormatQuantity(bytes int64) string {
	if bytes%1024 != 0 || bytes%1e9 == 0 {
		return resource.NewQuantity(bytes, resource.DecimalSI).String()
	}
	return resource.NewQuantity(bytes, resource.BinarySI).String()
}

// ResizeStage is the progress of a PVC expansion.
type ResizeStage string

// The stages (KEP-284 and KEP-1790). Empty means not started, or in progress in the driver.
const (
	// ResizeOnNode means that the volume is expanded, and the file system resize is pending. Some drivers resize only on mount.
	ResizeOnNode ResizeStage = "on node"
	// ResizeInUse means that the driver cannot expand an attached volume.
	ResizeInUse ResizeStage = "in use"
	// ResizeFailed means that the driver returned an error, and will be retried.
	ResizeFailed ResizeStage = "failed"
	// ResizeInfeasible means that the driver rejected this size permanently.
	ResizeInfeasible ResizeStage = "infeasible"
)

// Resize is the status of a PVC whose capacity is below its request.
type Resize struct {
	Stage   ResizeStage
	Since   time.Time // when the stage began; zero if unknown
	Message string    // the driver's message
}

// VolumeMismatch is how a PVC differs from its template.
type VolumeMismatch string

// The kinds of mismatch. Empty means that the PVC matches, or is not bound yet.
const (
	VolumeTooSmall   VolumeMismatch = "smaller"
	VolumeTooLarge   VolumeMismatch = "larger"
	VolumeWrongClass VolumeMismatch = "other class"
)

// Volume is a replica's PVC together with its desired template.
type Volume struct {
	Replica ReplicaID
	PVC     PVCState
	Want    VolumeTemplate
}

// Mismatch compares the PVC with its template. A capacity that the driver rounded up is no mismatch, and neither is a larger request that
// could not be fulfilled.
func (v Volume) Mismatch() VolumeMismatch {
	want, requested, capacity := QuantityBytes(v.Want.Size), QuantityBytes(v.PVC.Size), QuantityBytes(v.PVC.Capacity)
	switch {
	case v.Want.Class != "" && v.PVC.Class != "" && v.Want.Class != v.PVC.Class:
		return VolumeWrongClass
	case v.PVC.Capacity == "":
		return ""
	case capacity < want:
		return VolumeTooSmall
	case requested > want && capacity >= requested:
		return VolumeTooLarge
	}
	return ""
}

// RequestsDesiredSize reports whether the PVC already requests the template's size.
func (v Volume) RequestsDesiredSize() bool {
	return QuantityBytes(v.PVC.Size) == QuantityBytes(v.Want.Size)
}

// String returns the cluster and PVC name, such as use1/datadir-bank-2.
func (v Volume) String() string { return v.Replica.Cluster + "/" + texts.SafeValue(v.PVC.Name) }

// PoolVolumes returns the PVCs of a pool's first replicas, by ordinal, without terminating ones.
func PoolVolumes(state ClusterState, pool string, replicas int, wanted []VolumeTemplate) []Volume {
	var out []Volume
	for ordinal := range replicas {
		id := ReplicaID{Cluster: state.Cluster, Pool: pool, Ordinal: ordinal}
		for _, want := range wanted {
			name := want.Name + "-" + id.Pod()
			if at := slices.IndexFunc(state.PVCs, func(c PVCState) bool { return c.Name == name && !c.Terminating }); at >= 0 {
				out = append(out, Volume{id, state.PVCs[at], want})
			}
		}
	}
	return out
}

// ExpansionPrecheck is the result of checking a cluster before its volumes are changed.
type ExpansionPrecheck struct {
	// Refused has the API server's error for each PVC that cannot be expanded, by name. It comes from a dry run, so it covers the
	// StorageClass, LimitRanges and admission policies.
	Refused map[string]string
	// Denied is true if the credentials may not modify PVCs, so there was no dry run.
	Denied bool
	// Quotas are the namespace's ResourceQuotas; empty if reading them is forbidden.
	Quotas []Quota
	// Classes are the names of all StorageClasses; nil if reading them is forbidden.
	Classes []string
	// Problem is the error if the cluster could not be queried. Nothing else is set then.
	Problem string
}
