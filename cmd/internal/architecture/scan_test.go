package architecture

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// skipped reports whether git or the go command ignores a directory.
func skipped(dir string) bool {
	name := path.Base(dir)
	return dir != "." && (strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") || name == "testdata" || name == "bin" ||
		name == "vendor")
}

// scan parses every Go file below root that keep accepts, including those of nested modules. It does not compile them, so it covers all
// platforms and works on a tree that does not build.
func scan(root fs.FS, keep func(file string) bool) ([]source, error) {
	var sources []source
	err := fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && skipped(file):
			return fs.SkipDir
		case entry.IsDir() || filepath.Ext(file) != ".go" || !keep(file):
			return nil
		}
		s, err := read(root, file)
		if err != nil {
			return fmt.Errorf("read %s: %w", file, err)
		}
		sources = append(sources, s)
		return nil
	})
	return sources, err
}

func read(root fs.FS, file string) (source, error) {
	data, err := fs.ReadFile(root, file)
	if err != nil {
		return source{}, err
	}
	places := token.NewFileSet()
	parsed, err := parser.ParseFile(places, file, data, parser.SkipObjectResolution)
	if err != nil {
		return source{}, err
	}
	s := source{file: file}
	named := map[string]string{} // local name → import path
	for _, spec := range parsed.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return source{}, err
		}
		s.imports = append(s.imports, imported)
		named[localName(spec, imported)] = imported
	}
	s.uses = uses(parsed, named)
	s.words = words(parsed)
	s.wide = wide(places, parsed, data)
	return s, nil
}

// localName returns the name by which a file refers to an import. It assumes that the package name is the last path element, which holds
// for the packages whose symbols are checked. Symbols of a dot import are not detected.
func localName(spec *ast.ImportSpec, imported string) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return path.Base(imported)
}

func uses(file *ast.File, named map[string]string) []string {
	var found []string
	ast.Inspect(file, func(node ast.Node) bool {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if name, ok := selector.X.(*ast.Ident); ok && named[name.Name] != "" {
			found = append(found, named[name.Name]+"."+selector.Sel.Name)
		}
		return true
	})
	slices.Sort(found)
	return slices.Compact(found)
}

func words(file *ast.File) []string {
	var found []string
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.Ident:
			found = append(found, n.Name)
		case *ast.BasicLit:
			found = append(found, n.Value)
		}
		return true
	})
	slices.Sort(found)
	return slices.Compact(found)
}
