package regions

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
)

// VolumeTemplate is one of a StatefulSet's volumeClaimTemplates, with the two fields that quorate can change.
type VolumeTemplate struct {
	Name  string
	Size  string // a Kubernetes quantity
	Class string // empty for the cluster's default StorageClass
}

// VolumesOf returns a StatefulSet's volumeClaimTemplates, in order.
func VolumesOf(set map[string]any) []VolumeTemplate {
	var out []VolumeTemplate
	templates, _ := inner(set, "spec")["volumeClaimTemplates"].([]any)
	for _, item := range templates {
		claim, _ := item.(map[string]any)
		name, _ := inner(claim, "metadata")["name"].(string)
		class, _ := inner(claim, "spec")["storageClassName"].(string)
		out = append(out, VolumeTemplate{name, quantityText(inner(claim, "spec", "resources", "requests")["storage"]), class})
	}
	return out
}

// SameVolumes reports whether two lists are equal, comparing sizes by value.
func SameVolumes(a, b []VolumeTemplate) bool { return slices.EqualFunc(a, b, VolumeTemplate.same) }

func (v VolumeTemplate) same(other VolumeTemplate) bool {
	return v.Name == other.Name && v.Class == other.Class && Bytes(v.Size) == Bytes(other.Size)
}

// WithVolumes returns a StatefulSet whose volumeClaimTemplates have the size and class of the same-named entries of volumes. It does not
// modify its input.
func WithVolumes(set map[string]any, volumes []VolumeTemplate) map[string]any {
	out := set
	for i, own := range VolumesOf(set) {
		at := slices.IndexFunc(volumes, func(v VolumeTemplate) bool { return v.Name == own.Name })
		if at < 0 || own.same(volumes[at]) {
			continue
		}
		templates, _ := inner(out, "spec")["volumeClaimTemplates"].([]any)
		claim, _ := templates[i].(map[string]any)
		claim = withField(claim, volumes[at].Size, "spec", "resources", "requests", "storage")
		if own.Class != volumes[at].Class {
			claim = withField(claim, volumes[at].Class, "spec", "storageClassName")
		}
		templates = slices.Clone(templates)
		templates[i] = claim
		out = withField(out, templates, "spec", "volumeClaimTemplates")
	}
	return out
}

func inner(object map[string]any, path ...string) map[string]any {
	for _, key := range path {
		object, _ = object[key].(map[string]any)
	}
	return object
}

// withField returns a copy of the object with one field set. An empty string deletes the field.
func withField(object map[string]any, value any, path ...string) map[string]any {
	out := map[string]any{}
	maps.Copy(out, object)
	switch text, isText := value.(string); {
	case len(path) > 1:
		out[path[0]] = withField(inner(object, path[0]), value, path[1:]...)
	case isText && text == "":
		delete(out, path[0])
	default:
		out[path[0]] = value
	}
	return out
}

// quantityText returns a quantity as a string; YAML also allows a plain number of bytes.
func quantityText(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case int:
		return SizeText(int64(v))
	case int64:
		return SizeText(v)
	case float64:
		if v != math.Trunc(v) {
			return strconv.FormatFloat(v, 'f', -1, 64)
		}
		return SizeText(int64(v))
	}
	return ""
}

// Bytes returns a Kubernetes quantity in bytes, or 0 if it is invalid.
func Bytes(quantity string) int64 {
	q, err := resource.ParseQuantity(quantity)
	if err != nil {
		return 0
	}
	return q.Value()
}

// SizeText formats bytes as a Kubernetes quantity, such as 200Gi.
func SizeText(bytes int64) string {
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
	Stage  ResizeStage
	Since  time.Time // when the stage began; zero if unknown
	Answer string    // the driver's message
}

// Fit is how a PVC differs from its template.
type Fit string

// The kinds of mismatch. Empty means that the PVC matches, or is not bound yet.
const (
	TooSmall   Fit = "smaller"
	TooLarge   Fit = "larger"
	OtherClass Fit = "other class"
)

// Volume is a replica's PVC together with its desired template.
type Volume struct {
	Replica ReplicaID
	Claim   ClaimState
	Want    VolumeTemplate
}

// Fit compares the PVC with its template. A capacity that the driver rounded up is no mismatch, and neither is a larger request that
// could not be fulfilled.
func (v Volume) Fit() Fit {
	want, asked, has := Bytes(v.Want.Size), Bytes(v.Claim.Size), Bytes(v.Claim.Capacity)
	switch {
	case v.Want.Class != "" && v.Claim.Class != "" && v.Want.Class != v.Claim.Class:
		return OtherClass
	case v.Claim.Capacity == "":
		return ""
	case has < want:
		return TooSmall
	case asked > want && has >= asked:
		return TooLarge
	}
	return ""
}

// Asked reports whether the PVC already requests the template's size.
func (v Volume) Asked() bool { return Bytes(v.Claim.Size) == Bytes(v.Want.Size) }

// String returns the cluster and PVC name, such as use1/datadir-bank-2.
func (v Volume) String() string { return v.Replica.Cluster + "/" + InLine(v.Claim.Name) }

// VolumesIn returns the PVCs of a pool's first replicas, by ordinal, without terminating ones.
func VolumesIn(state ClusterState, pool string, replicas int, wanted []VolumeTemplate) []Volume {
	var out []Volume
	for ordinal := range replicas {
		id := ReplicaID{Cluster: state.Cluster, Pool: pool, Ordinal: ordinal}
		for _, want := range wanted {
			name := want.Name + "-" + id.Pod()
			if at := slices.IndexFunc(state.Claims, func(c ClaimState) bool { return c.Name == name && !c.Terminating }); at >= 0 {
				out = append(out, Volume{id, state.Claims[at], want})
			}
		}
	}
	return out
}

// StorageOffer is the result of checking a cluster before its volumes are changed.
type StorageOffer struct {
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
