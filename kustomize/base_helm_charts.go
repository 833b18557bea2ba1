package kustomize

import (
	"path"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
)

const helmChartHint = "quorate does not run Helm: render the chart with `helm template RELEASE CHART --namespace NAMESPACE --values " +
	"values.yaml > chart.yaml`, and list chart.yaml under resources in a kustomization.yaml"

// helmChartFile marks a directory as a Helm chart.
const helmChartFile = "Chart.yaml"

// findHelmChart returns the name and line of the kustomization field that makes kustomize run Helm, or "" if there is none. Like
// kustomize, it ignores helmGlobals and empty lists.
func findHelmChart(files map[string][]byte, dir string, root *yaml.Node) (field string, line int) {
	for _, field := range []string{"helmCharts", "helmChartInflationGenerator"} {
		if charts := yamlnode.Follow(root, field); charts != nil && len(charts.Content) > 0 {
			return field, charts.Line
		}
	}
	for _, entry := range yamlScalarsAt(root, "generators") {
		config := []byte(entry.Value)
		if !isInlineDocument(entry.Value) {
			config = files[path.Join(dir, entry.Value)]
		}
		docs, _ := parseYAMLDocuments(config) // syntax errors are reported where the file is read
		for _, doc := range docs {
			if kind := yamlString(yamlnode.Root(doc), "kind"); kind == "HelmChartInflationGenerator" {
				return "generators: " + kind, entry.Line
			}
		}
	}
	return "", 0
}

// isHelmChart reports whether a directory is a Helm chart. It need not have been loaded.
func (t *baseFileTree) isHelmChart(dir string) bool {
	_, exists := t.statPath(path.Join(dir, helmChartFile))
	return exists
}
