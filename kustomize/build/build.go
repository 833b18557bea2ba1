// Package build is the only way to kustomize itself: it builds rendered directories in memory, like kubectl kustomize. It uses
// version 0.21 of sigs.k8s.io/kustomize/api, and refuses to build in a program that has another version.
package build

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/json"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

// oneAtATime serialises builds. kustomize keeps its OpenAPI schema in global variables, which a build writes, so concurrent
// builds race (kubernetes-sigs/kustomize#4824, #5805). Since that state is global, the lock has to be global too.
var oneAtATime sync.Mutex //nolint:gochecknoglobals // see above

// Build builds the kustomize directory dir among files, whose paths are slash-separated and relative to one root. The result is
// what kubectl kustomize prints for the same directory, byte for byte: in its order of resources (legacy, unless the
// kustomization has sortOptions), with its load restrictions (no file outside of a kustomization's own root), without plugins
// and without Helm. It depends only on the files, and not on earlier builds. Nothing is fetched: a file that asks for that, by
// HTTP or git, is an error, and no program is started.
func Build(files map[string][]byte, dir string) ([]byte, error) {
	memory, err := inMemory(files)
	if err != nil {
		return nil, fmt.Errorf("cannot build %s: %w", dir, err)
	}
	w := builder{files: files, memory: memory, ownSchema: bringsSchema(files)}
	return w.kustomize(dir)
}

// run calls kustomize. That panics on a schema that it cannot parse (kyaml/openapi, initSchema), which is bad input and so
// becomes an error.
func run(memory filesys.FileSystem, dir string) (out []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("kustomize stopped with an internal error: %v", p)
		}
	}()
	built, err := customized(memory, dir)
	if err != nil {
		return nil, err
	}
	return written(built)
}

// bringsSchema reports whether a kustomization among the files may name a schema of its own. kustomize would mix that with the
// one in memory, and keep it for all later builds (fluxcd/pkg#1237), so it has to be reset. Other builds share the built-in
// schema, since parsing it again takes a while.
func bringsSchema(files map[string][]byte) bool {
	for name, data := range files {
		if slices.Contains(konfig.RecognizedKustomizationFileNames(), path.Base(name)) && bytes.Contains(data, []byte("openapi")) {
			return true
		}
	}
	return false
}

// Objects decodes a stream of YAML documents into Kubernetes objects in the form that client-go uses: whole numbers are int64.
// Empty documents are left out. A document without apiVersion, kind or name is an error that says which it lacks.
func Objects(stream []byte) ([]map[string]any, error) {
	reader := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(stream)))
	var objects []map[string]any
	for n := 1; ; n++ {
		doc, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read document %d: %w", n, err)
		}
		object, err := decode(doc)
		if err != nil {
			return nil, fmt.Errorf("cannot read document %d: %w", n, err)
		}
		if len(object) > 0 {
			objects = append(objects, object)
		}
	}
}

// decode reads one object. It returns nil if the document is empty.
func decode(doc []byte) (map[string]any, error) {
	data, err := yaml.YAMLToJSONStrict(doc)
	if err != nil {
		return nil, fmt.Errorf("invalid YAML: %w", err)
	}
	var object map[string]any
	if err := json.Unmarshal(data, &object); err != nil {
		return nil, errors.New("the document is not a YAML mapping")
	}
	if len(object) == 0 {
		return nil, nil
	}
	return object, named(object)
}

// named checks that an object identifies itself. The error contains nothing else from the object, since it may be a Secret.
func named(object map[string]any) error {
	metadata, _ := object["metadata"].(map[string]any)
	apiVersion, _ := object["apiVersion"].(string)
	kind, _ := object["kind"].(string)
	name, _ := metadata["name"].(string)
	for _, field := range [][2]string{{"apiVersion", apiVersion}, {"kind", kind}, {"metadata.name", name}} {
		if field[1] == "" {
			return fmt.Errorf("%s is missing or not a string (apiVersion %q, kind %q, metadata.name %q)", field[0], apiVersion, kind, name)
		}
	}
	return nil
}
