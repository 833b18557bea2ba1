package architecture

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// source holds the facts about one Go file that the rules check.
type source struct {
	file    string   // slash-separated, relative to the repository
	imports []string // import paths
	uses    []string // as "importpath.Name"
	words   []string // identifiers and literals
	wide    []int    // numbers of the lines that exceed maxColumns
}

func (s source) pkg() string { return path.Dir(s.file) }

// violations returns a sorted message for each violation of the layer rules.
func violations(sources []source) []string {
	var found []string
	for _, s := range sources {
		row, ok := layerOf(layers(), s.pkg())
		if !ok {
			found = append(found, fmt.Sprintf("%s: package %s has no row in the table of layers: decide what it is and what it may import",
				s.file, s.pkg()))
			continue
		}
		for _, imported := range s.imports {
			found = append(found, forbiddenImport(s, row, imported)...)
		}
		if row.kind == pure {
			found = append(found, impurities(s)...)
		}
		if row.kind == command {
			found = append(found, buildings(s)...)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// forbiddenImport returns the violations of one import in a file of the given layer.
func forbiddenImport(s source, row layer, imported string) []string {
	var found []string
	if own, ok := strings.CutPrefix(imported, modulePath+"/"); ok {
		if why := forbiddenOwn(s, row, own); why != "" {
			found = append(found, fmt.Sprintf("%s (%s): imports %s: %s", s.file, row.kind, own, why))
		}
	}
	for _, d := range doors() {
		if below(d.library, imported) && !matchesAny(d.packages, s.pkg()) {
			found = append(found, fmt.Sprintf("%s (%s): imports %s: %s", s.file, row.kind, imported, d.why))
		}
	}
	return found
}

// forbiddenOwn returns why a file may not import another package of this module, or "" if it may.
func forbiddenOwn(s source, row layer, own string) string {
	target, ok := layerOf(layers(), own)
	switch {
	case !ok:
		return "it has no row in the table of layers"
	case row.kind != support && target.kind == support:
		return "it is for tests alone"
	case matchesAny(row.imports, own):
		return ""
	case target.kind == adapter:
		return "only packages below cmd whose row in the table of layers names it know this adapter"
	}
	return fmt.Sprintf("imports point down, and here only to %v", row.imports)
}

// buildings reports adapter constructors that are used outside wiringFiles.
func buildings(s source) []string {
	if matchesAny(wiring(), s.file) {
		return nil
	}
	var found []string
	for _, use := range s.uses {
		imported, name := split(use)
		target, ok := layerOf(layers(), strings.TrimPrefix(imported, modulePath+"/"))
		if ok && target.kind == adapter && slices.ContainsFunc(constructors(), func(c string) bool { return strings.HasPrefix(name, c) }) {
			found = append(found, fmt.Sprintf("%s (command): uses %s: only %s build adapters", s.file, use,
				strings.Join(wiring(), " and ")))
		}
	}
	return found
}

// split splits "importpath.Name".
func split(use string) (imported, name string) {
	dot := strings.LastIndexByte(use, '.')
	return use[:dot], use[dot+1:]
}

// impurities reports imports and symbols that are forbidden in a pure package.
func impurities(s source) []string {
	var found []string
	for _, imported := range s.imports {
		if slices.ContainsFunc(impure(), func(i string) bool {
			return imported == i || strings.HasSuffix(i, "/") && strings.HasPrefix(imported, i)
		}) {
			found = append(found, fmt.Sprintf("%s (pure): imports %s: a pure package does no I/O and has no randomness", s.file, imported))
		}
	}
	for _, use := range s.uses {
		if imported, name := split(use); slices.Contains(impureUses()[imported], name) {
			found = append(found, fmt.Sprintf("%s (pure): uses %s: pass the value in", s.file, use))
		}
	}
	return found
}
