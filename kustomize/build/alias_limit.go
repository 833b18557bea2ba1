package build

import (
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"

	"quorate.dev/quorate/internal/yamlalias"
)

// aliasLimit limits the YAML aliases of all files that one build loads, whichever field or plugin refers to them.
type aliasLimit struct {
	budget yamlalias.Budget
	err    error // kept, because kustomize nests or discards a loader's errors
}

func (l offlineLoader) limitAliases(name string, data []byte) error {
	if err := l.aliases.budget.Spend(data); err != nil && !l.isGeneratorInput(name) {
		l.aliases.err = redactedError(fmt.Sprintf("%s: %v", strings.TrimPrefix(l.currentRoot().Join(name), "/"), err))
	}
	return l.aliases.err
}

// isGeneratorInput reports whether the current kustomization copies a file into a ConfigMap or Secret, which does not parse it.
func (l offlineLoader) isGeneratorInput(name string) bool {
	var sources []string
	for _, file := range konfig.RecognizedKustomizationFileNames() {
		var k types.Kustomization
		data, err := l.files.ReadFile(l.currentRoot().Join(file))
		if err != nil || yamlalias.Check(data) != nil || k.Unmarshal(data) != nil {
			continue
		}
		for _, g := range k.ConfigMapGenerator {
			sources = append(sources, g.FileSources...)
		}
		for _, g := range k.SecretGenerator {
			sources = append(sources, g.FileSources...)
		}
	}
	return slices.ContainsFunc(sources, func(source string) bool { return source == name || strings.HasSuffix(source, "="+name) })
}
