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
	Class string // empty: the cluster's default
}

// VolumesOf returns the volume templates of a StatefulSet, in their order.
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

// SameVolumes reports whether two lists have the same templates, however their sizes are written.
func SameVolumes(a, b []VolumeTemplate) bool { return slices.EqualFunc(a, b, VolumeTemplate.same) }

func (v VolumeTemplate) same(other VolumeTemplate) bool {
	return v.Name == other.Name && v.Class == other.Class && Bytes(v.Size) == Bytes(other.Size)
}

// WithVolumes returns a StatefulSet whose volume templates have the size and the class of those with the same name. The given object
// stays as it is.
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

// withField returns a copy of the object with one other field; the empty text removes it.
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

// quantityText returns a quantity of an object as text: YAML allows a plain number of bytes too.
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

// Bytes returns a Kubernetes quantity in bytes; 0 if it is none.
func Bytes(quantity string) int64 {
	q, err := resource.ParseQuantity(quantity)
	if err != nil {
		return 0
	}
	return q.Value()
}

// SizeText returns bytes as a Kubernetes quantity, such as 200Gi.
func SizeText(bytes int64) string {
	if bytes%1024 != 0 || bytes%1e9 == 0 {
		return resource.NewQuantity(bytes, resource.DecimalSI).String()
	}
	return resource.NewQuantity(bytes, resource.BinarySI).String()
}

// ResizeStage says how far a volume has grown whose claim asks for more than it has.
type ResizeStage string

// The stages (KEP-284 and KEP-1790). The empty one: nobody has begun, or the driver is at work.
const (
	// ResizeOnNode: the volume has grown, and the kubelet has yet to enlarge its file system. Some drivers do that only as they mount it.
	ResizeOnNode ResizeStage = "on node"
	// ResizeInUse: the driver enlarges no volume that is attached to a node.
	ResizeInUse ResizeStage = "in use"
	// ResizeFailed: the driver has answered with an error, and is asked again.
	ResizeFailed ResizeStage = "failed"
	// ResizeInfeasible: the driver has said that this very size cannot be had.
	ResizeInfeasible ResizeStage = "infeasible"
)

// Resize is what a cluster says about a volume that is smaller than its claim asks for.
type Resize struct {
	Stage  ResizeStage
	Since  time.Time // when that stage began; zero: not known
	Answer string    // the driver's own words
}

// Fit says how a volume differs from a template.
type Fit string

// The ways in which it differs. The empty one: not at all, or its claim has no volume yet.
const (
	TooSmall   Fit = "smaller"
	TooLarge   Fit = "larger"
	OtherClass Fit = "other class"
)

// Volume is the claim of a replica beside the template that it should follow.
type Volume struct {
	Replica ReplicaID
	Claim   ClaimState
	Want    VolumeTemplate
}

// Fit compares the two. A volume that is larger only because its driver rounds up fits, and so does one that could not grow beyond the
// template.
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

// Asked reports whether the claim asks for the size of the template already.
func (v Volume) Asked() bool { return Bytes(v.Claim.Size) == Bytes(v.Want.Size) }

// String names the claim with its cluster, such as use1/datadir-bank-2.
func (v Volume) String() string { return v.Replica.Cluster + "/" + InLine(v.Claim.Name) }

// VolumesIn returns the volumes of a pool's first replicas, by ordinal. Claims that are being deleted are left out.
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

// StorageOffer is what a cluster says before its volumes change.
type StorageOffer struct {
	// Refused has the API server's answer for each claim that may not grow, by its name. It comes from a dry run, so the class, limit
	// ranges and admission policies have had their say.
	Refused map[string]string
	// Denied: these credentials may not change claims, so there was no dry run.
	Denied bool
	// Quotas are those of the namespace; none if they may not be read.
	Quotas []Quota
	// Classes are the names of all StorageClasses; nil if they may not be read.
	Classes []string
	// Problem says why the cluster could not be asked. If it is set, nothing else is.
	Problem string
}
