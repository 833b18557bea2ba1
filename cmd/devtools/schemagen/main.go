// Command schemagen generates a JSON Schema: schemagen OUT.json TYPES.go [TYPES.go]. It generates the profile's schema if OUT.json is named
// profile.schema.json, and otherwise the topology's. The descriptions come from the comments on the types and fields in the Go files,
// whose names may be glob patterns.
package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
	"path/filepath"
	"strings"

	"quorate.dev/quorate/regions/load"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errors.New("usage: schemagen OUT.json TYPES.go [TYPES.go]")
	}
	comments := map[string]string{}
	for _, pattern := range args[1:] {
		files, _ := filepath.Glob(pattern)
		if len(files) == 0 {
			files = []string{pattern} // reported below
		}
		for _, file := range files {
			if err := collectTypeComments(comments, file); err != nil {
				return err
			}
		}
	}
	generate := load.JSONSchema
	if filepath.Base(args[0]) == "profile.schema.json" {
		generate = load.ProfileJSONSchema
	}
	out, err := generate(func(typeName, fieldName string) string { return comments[typeName+"."+fieldName] })
	if err != nil {
		return err
	}
	if err := os.WriteFile(args[0], out, 0o644); err != nil {
		return fmt.Errorf("write the schema: %w", err)
	}
	return nil
}

// collectTypeComments adds the comments of a file's types (key "Type.") and fields (key "Type.Field") to out.
func collectTypeComments(out map[string]string, file string) error {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
	if err != nil {
		return fmt.Errorf("read the types: %w", err)
	}
	for _, declaration := range parsed.Decls {
		general, ok := declaration.(*ast.GenDecl)
		if !ok || general.Tok != token.TYPE {
			continue
		}
		for _, spec := range general.Specs {
			if named, ok := spec.(*ast.TypeSpec); ok {
				out[named.Name.Name+"."] = flattenComment(general.Doc)
				collectFieldComments(out, named)
			}
		}
	}
	return nil
}

func collectFieldComments(out map[string]string, named *ast.TypeSpec) {
	structure, ok := named.Type.(*ast.StructType)
	if !ok {
		return
	}
	for _, f := range structure.Fields.List {
		for _, name := range f.Names {
			text := flattenComment(f.Doc)
			if text == "" {
				text = flattenComment(f.Comment)
			}
			out[named.Name.Name+"."+name.Name] = text
		}
	}
}

func flattenComment(comment *ast.CommentGroup) string {
	return strings.Join(strings.Fields(comment.Text()), " ")
}
