package build

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"

	"quorate.dev/quorate/internal/yamlnode"
)

// loadLog holds the files that one build loads, whichever field or plugin refers to them, and limits their YAML aliases. All paths are
// absolute.
type loadLog struct {
	substitutes    map[string][]byte // loaded instead of the files' contents
	files          map[string][]byte
	kustomizations map[string]*types.Kustomization // by directory
	budget         yamlnode.Budget
	err            error // kept, because kustomize nests or discards a loader's errors
}

func newLoadLog(substitutes map[string][]byte) *loadLog {
	return &loadLog{substitutes: substitutes, files: map[string][]byte{}, kustomizations: map[string]*types.Kustomization{}}
}

// add records that the kustomization of dir loads a file, which it calls name, and returns the contents to use.
func (l *loadLog) add(dir, name, file string, data []byte) ([]byte, error) {
	if substitute, found := l.substitutes[file]; found {
		data = substitute
	}
	if l.err == nil && !isGeneratorInput(l.kustomizationOf(dir), name) {
		if err := l.budget.Spend(data); err != nil {
			l.err = redactedError(fmt.Sprintf("%s: %v", strings.TrimPrefix(file, "/"), err))
		}
	}
	if l.err == nil {
		l.files[file] = data
	}
	return data, l.err
}

// kustomizationOf returns nil if a directory's kustomization is invalid, or is not loaded yet.
func (l *loadLog) kustomizationOf(dir string) *types.Kustomization {
	for _, name := range konfig.RecognizedKustomizationFileNames() {
		if data, isLoaded := l.files[path.Join(dir, name)]; isLoaded && l.kustomizations[dir] == nil {
			if k := new(types.Kustomization); k.Unmarshal(data) == nil {
				l.kustomizations[dir] = k
			}
		}
	}
	return l.kustomizations[dir]
}

// isGeneratorInput reports whether a kustomization copies a file into a ConfigMap or Secret, which does not parse it.
func isGeneratorInput(k *types.Kustomization, name string) bool {
	if k == nil || slices.Contains(k.Resources, name) {
		return false
	}
	var sources []string
	for _, g := range k.ConfigMapGenerator {
		sources = append(sources, g.FileSources...)
	}
	for _, g := range k.SecretGenerator {
		sources = append(sources, g.FileSources...)
	}
	return slices.ContainsFunc(sources, func(source string) bool { return source == name || strings.HasSuffix(source, "="+name) })
}
