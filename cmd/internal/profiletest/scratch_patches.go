package profiletest

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/kustomize"
)

// patchRetargeter makes the user's patches and components apply to the generated objects, whose names contain the scratch deployment's
// name instead of the user's.
type patchRetargeter struct {
	productionName, scratchName string
	// builtinLabels is set if the database's objects have the deployment's name in their instance label.
	builtinLabels bool
	generated     []generatedObject
}

type generatedObject struct{ kind, name string }

// retargetPatches edits the rendered files. pools are the names of the scratch deployment's StatefulSets.
func (s scratchSpec) retargetPatches(r kustomize.Rendering, pools []string) {
	if len(s.production.CustomizationsOf(s.cluster.Name)) == 0 {
		return
	}
	p := patchRetargeter{productionName: s.production.Metadata.Name, scratchName: s.name, builtinLabels: s.production.Spec.Base == ""}
	for _, pool := range pools {
		p.addGenerated("StatefulSet", pool)
	}
	for _, data := range r.Files {
		for _, document := range parseDocuments(data) {
			p.addGenerated(yamlnode.At(document, "kind").Value, yamlnode.At(document, "metadata", "name").Value)
		}
	}
	for name, data := range r.Files {
		if !strings.HasPrefix(name, "base/") {
			r.Files[name] = p.retargetFile(data)
		}
	}
}

func (p *patchRetargeter) addGenerated(kind, name string) {
	if object := (generatedObject{kind, name}); kind != "Namespace" && strings.Contains(name, p.scratchName) &&
		!slices.Contains(p.generated, object) {
		p.generated = append(p.generated, object)
		slices.SortFunc(p.generated, func(a, b generatedObject) int { return strings.Compare(a.name, b.name) })
	}
}

func (p *patchRetargeter) nameInProduction(object generatedObject) string {
	return strings.Replace(object.name, p.scratchName, p.productionName, 1)
}

// retargetFile returns data itself unless it is a patch or a kustomization that refers to a generated object.
func (p *patchRetargeter) retargetFile(data []byte) []byte {
	documents, changed := parseDocuments(data), false
	for _, document := range documents {
		changed = p.renameObject(document) || changed
		for _, field := range []string{"patches", "patchesJson6902", "patchesStrategicMerge"} {
			for _, entry := range yamlnode.At(document, field).Content {
				changed = p.retargetEntry(entry) || changed
			}
		}
	}
	if !changed {
		return data
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	for _, document := range documents {
		if encoder.Encode(document) != nil {
			return data // kustomize then reports a patch without a target
		}
	}
	return out.Bytes()
}

// renameObject retargets a strategic merge patch.
func (p *patchRetargeter) renameObject(document *yaml.Node) bool {
	name := yamlnode.At(document, "metadata", "name")
	for _, object := range p.generated {
		if object.kind == yamlnode.At(document, "kind").Value && p.nameInProduction(object) == name.Value {
			name.Value = object.name
			return true
		}
	}
	return false
}

// retargetEntry retargets one entry of a kustomization's list of patches.
func (p *patchRetargeter) retargetEntry(entry *yaml.Node) bool {
	inline, name, selector := yamlnode.At(entry, "patch"), yamlnode.At(entry, "target", "name"),
		yamlnode.At(entry, "target", "labelSelector")
	if entry.Kind == yaml.ScalarNode {
		inline = entry
	}
	before := [...]string{inline.Value, name.Value, selector.Value}
	inline.Value = string(p.retargetFile([]byte(inline.Value)))
	for _, object := range p.generated {
		if matchesWhole(before[1], p.nameInProduction(object)) && name.Value != "" {
			name.Value += "|" + object.name // kustomize still filters by kind
		}
	}
	if p.builtinLabels {
		instance := regexp.MustCompile(`(app\.kubernetes\.io/instance *[=!]?= *)` + regexp.QuoteMeta(p.productionName) + `( |,|$)`)
		selector.Value = instance.ReplaceAllString(selector.Value, "${1}"+p.scratchName+"${2}")
	}
	return before != [...]string{inline.Value, name.Value, selector.Value}
}

func matchesWhole(pattern, text string) bool {
	matches, err := regexp.MatchString("^(?:"+pattern+")$", text)
	return err == nil && matches
}

// parseDocuments returns the root nodes of a YAML file, or nil for any other file.
func parseDocuments(data []byte) []*yaml.Node {
	documents, err := yamlnode.Documents(data)
	if err != nil {
		return nil
	}
	return lists.Map(documents, yamlnode.Root)
}
