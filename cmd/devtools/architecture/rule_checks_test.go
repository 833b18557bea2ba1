package architecture

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// sourceFile holds the facts about one Go file that the rules check.
type sourceFile struct {
	file            string   // slash-separated, relative to the repository
	imports         []string // import paths
	importedSymbols []string // as "importpath.Name"
	tokens          []string // identifiers and literals
	wideLines       []int    // numbers of the lines that exceed maxColumns
}

func (s sourceFile) packageDir() string { return path.Dir(s.file) }

// findLayerViolations returns a sorted message for each violation of the layer rules.
func findLayerViolations(sources []sourceFile) []string {
	var found []string
	for _, s := range sources {
		kind := layerOf(s.packageDir())
		if _, level := levelOf(s.packageDir()); level < 0 {
			found = append(found, fmt.Sprintf("%s: the top level has only the directories %v", s.file, topLevel()))
			continue
		}
		for _, imported := range s.imports {
			found = append(found, checkImport(s, kind, imported)...)
		}
		if kind == layerPure {
			found = append(found, findPurityViolations(s)...)
		}
		if kind == layerCommand {
			found = append(found, findAdapterConstructions(s)...)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// checkImport returns the violations of one import in a file of the given layer.
func checkImport(s sourceFile, kind layerKind, imported string) []string {
	var found []string
	if own, ok := strings.CutPrefix(imported, modulePath+"/"); ok {
		if why := checkInModuleImport(s, kind, own); why != "" {
			found = append(found, fmt.Sprintf("%s (%s): imports %s: %s", s.file, kind, own, why))
		}
	}
	for _, d := range restrictedLibraries() {
		if isWithinLibrary(d.library, imported) && !matchesAnyPattern(d.packages, s.packageDir()) {
			found = append(found, fmt.Sprintf("%s (%s): imports %s: %s", s.file, kind, imported, d.reason))
		}
	}
	return found
}

// checkInModuleImport returns why a file may not import another package of this module, or "" if it may.
func checkInModuleImport(s sourceFile, kind layerKind, own string) string {
	from, fromLevel := levelOf(s.packageDir())
	switch to, toLevel := levelOf(own); {
	case toLevel < 0 || from != to && toLevel >= fromLevel:
		return "imports point down"
	case !kind.mayImport(own):
		return "it belongs to the layer " + string(layerOf(own))
	}
	return ""
}

// findAdapterConstructions reports adapter constructors that are used outside wiringFiles.
func findAdapterConstructions(s sourceFile) []string {
	if matchesAnyPattern(wiringFiles(), s.file) {
		return nil
	}
	var found []string
	for _, use := range s.importedSymbols {
		imported, name := splitQualifiedName(use)
		if layerOf(strings.TrimPrefix(imported, modulePath+"/")) == layerAdapter && slices.ContainsFunc(constructorPrefixes(),
			func(c string) bool { return strings.HasPrefix(name, c) }) {
			found = append(found, fmt.Sprintf("%s (command): uses %s: only %s build adapters", s.file, use,
				strings.Join(wiringFiles(), " and ")))
		}
	}
	return found
}

// splitQualifiedName splits "importpath.Name".
func splitQualifiedName(use string) (imported, name string) {
	dot := strings.LastIndexByte(use, '.')
	return use[:dot], use[dot+1:]
}

// findPurityViolations reports imports and symbols that are forbidden in a pure package.
func findPurityViolations(s sourceFile) []string {
	var found []string
	for _, imported := range s.imports {
		if slices.ContainsFunc(impureImports(), func(i string) bool {
			return imported == i || strings.HasSuffix(i, "/") && strings.HasPrefix(imported, i)
		}) {
			found = append(found, fmt.Sprintf("%s (pure): imports %s: a pure package does no I/O and has no randomness", s.file, imported))
		}
	}
	for _, use := range s.importedSymbols {
		if imported, name := splitQualifiedName(use); slices.Contains(impureSymbols()[imported], name) {
			found = append(found, fmt.Sprintf("%s (pure): uses %s: pass the value in", s.file, use))
		}
	}
	return found
}
