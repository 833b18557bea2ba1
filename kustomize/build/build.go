// Package build is the only package that calls kustomize. It builds rendered directories in memory, like kubectl kustomize, and requires
// version 0.21 of sigs.k8s.io/kustomize/api. Start with Build in build.go and All in batch.go.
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
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

// buildMutex serialises builds, because they write kustomize's global OpenAPI schema (kubernetes-sigs/kustomize#4824, #5805).
var buildMutex sync.Mutex //nolint:gochecknoglobals // see above

// Build builds the kustomize directory dir. The keys of files are slash-separated paths relative to one root. The result equals the
// output of kubectl kustomize byte for byte, with the same resource order and load restrictions, and without plugins or Helm. It does not
// depend on earlier builds. Remote HTTP or git resources are an error, and no program is started.
func Build(files map[string][]byte, dir string) ([]byte, error) {
	memFS, err := newInMemoryFS(files)
	if err != nil {
		return nil, fmt.Errorf("cannot build %s: %w", dir, err)
	}
	w := batchBuilder{files: files, memFS: memFS, needsFullSchema: needsFullSchema(files)}
	return w.buildDir(dir)
}

// runKustomize converts panics to errors, because kustomize panics on an unparsable schema (kyaml/openapi, initSchema).
func runKustomize(memFS filesys.FileSystem, dir string, loads *loadLog, read func(resmap.ResMap) error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("kustomize stopped with an internal error: %v", p)
		}
	}()
	built, err := buildResMap(memFS, dir, loads)
	if err != nil {
		return err
	}
	return read(built)
}

// mayUseCustomSchema reports whether a kustomization may set openapi. kustomize would merge that schema into the global one for all later
// builds (fluxcd/pkg#1237), so installSchema resets it.
func mayUseCustomSchema(files map[string][]byte) bool {
	for name, data := range files {
		if slices.Contains(konfig.RecognizedKustomizationFileNames(), path.Base(name)) && bytes.Contains(data, []byte("openapi")) {
			return true
		}
	}
	return false
}

// Objects decodes a YAML stream into unstructured objects, with integers as int64. It skips empty documents, and rejects those without
// apiVersion, kind or name.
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
		object, err := decodeObject(doc)
		if err != nil {
			return nil, fmt.Errorf("cannot read document %d: %w", n, err)
		}
		if len(object) > 0 {
			objects = append(objects, object)
		}
	}
}

// decodeObject returns nil for an empty document.
func decodeObject(doc []byte) (map[string]any, error) {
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
	return object, validateObjectIdentity(object)
}

// validateObjectIdentity requires apiVersion, kind and name. The error quotes no other field, because the object may be a Secret.
func validateObjectIdentity(object map[string]any) error {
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
