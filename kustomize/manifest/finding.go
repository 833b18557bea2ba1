// Package manifest checks built manifests against the topology and the database's profile. It reads the output of the kustomize build, so
// it does not matter whether a patch, a component or the base caused a problem.
//
// Start reading at Check, which needs no cluster. `quorate validate` reports every Finding as a warning. The planner also runs the checks
// on the live objects, so that it refuses only the problems that a plan introduces.
package manifest

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// Finding is one problem in the manifests of a cluster.
type Finding struct {
	Code string // a problem code of package regions
	// Kind and Name identify the object.
	Kind, Name string
	// Subject distinguishes the findings of one code in one object, such as a flag or a field path.
	Subject       string
	Message, Hint string
	// Advisory is true if the manifests may still work. No plan is refused for such a finding.
	Advisory bool

	content [sha256.Size]byte // of the script at fault, if any
}

// FindFile returns the name of the file from which the script at fault was generated, or "".
func (f Finding) FindFile(files map[string][]byte) string {
	if f.Code != load.CodeScriptEncoding {
		return ""
	}
	names := lists.Filter(slices.Sorted(maps.Keys(files)), func(name string) bool { return sha256.Sum256(files[name]) == f.content })
	hasKeyAsName := func(name string) bool { return strings.HasPrefix(f.Subject, path.Base(name)+" ") }
	return cmp.Or(append(lists.Filter(names, hasKeyAsName), names...)...)
}

// IsSameProblem reports whether two findings describe the same problem, possibly in objects with different names.
func (f Finding) IsSameProblem(other Finding) bool {
	return f.Code == other.Code && f.Kind == other.Kind && f.Subject == other.Subject && f.Advisory == other.Advisory &&
		f.content == other.content
}

// IsListedIn reports whether findings contains the same problem for the same object.
func (f Finding) IsListedIn(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(other Finding) bool { return f.IsSameProblem(other) && f.Name == other.Name })
}

// Key identifies the finding among those of all clusters.
func (f Finding) Key(cluster string) string {
	return fmt.Sprintf("%s/%s/%s/%s/%s", cluster, f.Kind, f.Name, f.Code, f.Subject)
}

// String returns the object and the message.
func (f Finding) String() string { return f.Kind + " " + texts.SafeValue(f.Name) + ": " + f.Message }

// Check returns the problems in the built objects of a cluster.
func Check(t *regions.Topology, c regions.Cluster, objects []map[string]any) []Finding {
	var out []Finding
	for _, object := range objects {
		if regions.IsKind(object, "StatefulSet") {
			out = append(out, NewWorkload(t, c, object, objects).Findings()...)
		}
		out = slices.Concat(out, CheckSchema(object), checkSize(object))
	}
	for _, object := range objects {
		out = append(out, checkScriptFiles(object, out)...)
	}
	return out
}

func objectName(object map[string]any) string {
	name, _ := nestedMap(object, "metadata")["name"].(string)
	return name
}

// nestedMap returns the map at a path, or nil.
func nestedMap(object map[string]any, path ...string) map[string]any {
	for _, key := range path {
		object, _ = object[key].(map[string]any)
	}
	return object
}

// FindObject returns the object of a kind and name, or nil.
func FindObject(objects []map[string]any, kind, name string) map[string]any {
	for _, object := range objects {
		if regions.IsKind(object, kind) && objectName(object) == name {
			return object
		}
	}
	return nil
}
