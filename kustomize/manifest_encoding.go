package kustomize

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// diagnoseInvalidYAML explains a syntax error caused by the encoding, a Markdown code fence, an invisible character or a tab, and
// limits aliases. Other errors are left to kustomize, as is JSON, for which it may use another parser.
func diagnoseInvalidYAML(text []byte) (load.SyntaxError, bool) {
	if e, exceeded := errors.AsType[yamlnode.LimitError](yamlnode.Check(text)); exceeded {
		return load.SyntaxError{Line: e.Line, Message: yamlnode.Message, Hint: yamlnode.Hint}, true
	}
	if bytes.Contains(text, []byte("\r---")) { // kustomize would silently read only the first document
		return load.SyntaxError{Line: 1, Message: "its lines end with only a carriage return", Hint: "save it with Unix line endings"}, true
	}
	if before, _, found := bytes.Cut(text, []byte("\n\ufeff")); found { // it would become part of a key, and hide that field
		return load.SyntaxError{
			Line: bytes.Count(before, []byte("\n")) + 2, Message: "the line starts with a byte order mark, as in concatenated files",
			Hint: "delete that invisible character",
		}, true
	}
	_, suspect := load.DiagnoseText(text, 0)
	if !suspect && !bytes.Contains(text, []byte("\t")) || utf8.Valid(text) && json.Valid(text) {
		return load.SyntaxError{}, false
	}
	if err := load.CheckYAMLSyntax(text); err != nil {
		return load.ExplainYAMLError(err, text), true
	}
	return load.SyntaxError{}, false
}

// diagnoseInvisibleKeyChars finds an invisible character in a top-level key of a kustomization, which kustomize would reject as an
// unknown field.
func diagnoseInvisibleKeyChars(text []byte, root *yaml.Node) (load.SyntaxError, bool) {
	for i := 0; i < len(root.Content); i += 2 {
		if _, suspect := load.DiagnoseText([]byte(root.Content[i].Value), 0); suspect {
			return load.DiagnoseText(text, root.Content[i].Line)
		}
	}
	return load.SyntaxError{}, false
}

func (r *referencedFileReader) convertToUTF8(file string) error {
	text := texts.Decode(r.files[file])
	if found, invalid := diagnoseInvalidYAML(text); invalid {
		return fmt.Errorf("%s is not valid YAML: %w", file, found)
	}
	if isMultiDocumentUTF16(r.files[file]) {
		return nil // converting it would change the objects of a running deployment; CheckEncodings warns instead
	}
	// kustomize requires strict JSON of a patch that starts with [, but accepts any YAML after a byte order mark.
	if bytes.HasPrefix(text, []byte("[")) && !bytes.HasPrefix(r.files[file], []byte("[")) {
		text = append([]byte("\ufeff"), text...)
	}
	r.files[file] = text
	return nil
}

// isMultiDocumentUTF16 detects a file that kustomize silently truncates: it finds no document separators in UTF-16, so it reads only the
// first document.
func isMultiDocumentUTF16(data []byte) bool {
	if !texts.IsUTF16(data) {
		return false
	}
	docs, _ := parseYAMLDocuments(data) // the parser reads UTF-16, but not UTF-32
	return len(docs) > 1 && slices.ContainsFunc(docs[1:], func(doc *yaml.Node) bool { return len(yamlnode.Root(doc).Content) > 0 })
}

// CheckEncodings warns about each file from AddReferencedFiles of which kustomize reads only the first document. The problems have a
// field path but no line.
func (r Rendering) CheckEncodings() regions.Problems {
	fields := map[string]string{referencedFilesDir: "spec.components"}
	for _, o := range r.Overlays {
		fields[path.Join(o.Dir, referencedFilesDir)] = "spec.patches"
	}
	found := map[string]string{}
	for name, data := range r.Files {
		if !isMultiDocumentUTF16(data) {
			continue
		}
		for dir, field := range fields {
			if file, inside := strings.CutPrefix(name, dir+"/"); inside {
				found[file] = min(field, cmp.Or(found[file], field)) // deterministic if a file is both
			}
		}
	}
	var out regions.Problems
	for _, file := range slices.Sorted(maps.Keys(found)) {
		out = append(out, regions.Problem{
			Severity: regions.SeverityWarning, Code: load.CodeDocumentsIgnored, Path: found[file],
			Message: texts.SafeValue(file) + " is in UTF-16, so kustomize ignores all YAML documents after the first",
			Hint:    "save the file as UTF-8, then run `quorate plan` to review the objects that were ignored until now",
		})
	}
	return out
}

// convertReferencedToUTF8 converts the manifests and patches that a kustomization references, but not generator data files.
func (r *referencedFileReader) convertReferencedToUTF8(dir string, root *yaml.Node) error {
	if line, cause := findInlineNonObject(root); cause != "" {
		return fmt.Errorf("%s:%d: %s", findKustomizationFile(r.files, dir), line, cause)
	}
	for _, at := range slices.Concat(manifestFileFields(), [][]string{
		{"resources"},
		{"bases"},
		{"generators"},
		{"transformers"},
		{"validators"},
	}) {
		for _, entry := range yamlScalarsAt(root, at...) {
			file := path.Join(dir, entry.Value)
			if _, isFile := r.files[file]; !isFile || at[0] == "openapi" { // an OpenAPI schema may be binary
				continue
			}
			if err := r.convertToUTF8(file); err != nil {
				return err
			}
			if line, cause := findNonObject(r.files[file], at[0]); cause != "" && !isMultiDocumentUTF16(r.files[file]) {
				return fmt.Errorf("%s:%d: %s", file, line, cause)
			}
		}
	}
	return nil
}
