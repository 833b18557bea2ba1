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

// isIgnoredDir reports whether git or the go command ignores a directory.
func isIgnoredDir(dir string) bool {
	name := path.Base(dir)
	return dir != "." && (strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") || name == "testdata" || name == "bin" ||
		name == "vendor")
}

// scanGoFiles parses every Go file below root, including those of nested modules. It does not compile them, so it covers all platforms
// and works on a tree that does not build.
func scanGoFiles(root fs.FS) ([]sourceFile, error) {
	var sources []sourceFile
	err := fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isIgnoredDir(file):
			return fs.SkipDir
		case entry.IsDir() || filepath.Ext(file) != ".go":
			return nil
		}
		s, err := parseSourceFile(root, file)
		if err != nil {
			return fmt.Errorf("read %s: %w", file, err)
		}
		sources = append(sources, s)
		return nil
	})
	return sources, err
}

func parseSourceFile(root fs.FS, file string) (sourceFile, error) {
	data, err := fs.ReadFile(root, file)
	if err != nil {
		return sourceFile{}, err
	}
	fset := token.NewFileSet()
	parsed, err := parser.ParseFile(fset, file, data, parser.SkipObjectResolution)
	if err != nil {
		return sourceFile{}, err
	}
	s := sourceFile{file: file}
	importPaths := map[string]string{} // local name → import path
	for _, spec := range parsed.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return sourceFile{}, err
		}
		s.imports = append(s.imports, imported)
		importPaths[localImportName(spec, imported)] = imported
	}
	s.importedSymbols = usedImportedSymbols(parsed, importPaths)
	s.tokens = identifiersAndLiterals(parsed)
	s.wideLines = wideLineNumbers(fset, parsed, data)
	return s, nil
}

// localImportName returns the name by which a file refers to an import. It assumes that the package name is the last path element, which
// holds for the packages whose symbols are checked. Symbols of a dot import are not detected.
func localImportName(spec *ast.ImportSpec, imported string) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return path.Base(imported)
}

func usedImportedSymbols(file *ast.File, importPaths map[string]string) []string {
	var found []string
	ast.Inspect(file, func(node ast.Node) bool {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if name, ok := selector.X.(*ast.Ident); ok && importPaths[name.Name] != "" {
			found = append(found, importPaths[name.Name]+"."+selector.Sel.Name)
		}
		return true
	})
	slices.Sort(found)
	return slices.Compact(found)
}

func identifiersAndLiterals(file *ast.File) []string {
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
