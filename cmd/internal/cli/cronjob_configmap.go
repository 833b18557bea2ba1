package cli

import (
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/jobfiles"
	"quorate.dev/quorate/kustomize/manifest"
)

var invalidKeyCharacters = regexp.MustCompile(`[^-._a-zA-Z0-9]`)

// configMapKeys returns the key of each file. A key cannot contain a slash, so a file in a directory gets a number instead.
func configMapKeys(files map[string][]byte) map[string]string {
	keys := map[string]string{}
	for i, file := range slices.Sorted(maps.Keys(files)) {
		if keys[file] = file; path.Base(file) != file {
			keys[file] = fmt.Sprintf("%d-%.200s", i, invalidKeyCharacters.ReplaceAllString(path.Base(file), "_"))
		}
	}
	return keys
}

// configMapVolume returns the volume source that puts every file of configMapObject at its path.
func configMapVolume(name string, files map[string][]byte) map[string]any {
	source, keys := map[string]any{"name": name}, configMapKeys(files)
	var items []any
	for _, file := range slices.Sorted(maps.Keys(files)) {
		items = append(items, map[string]any{"key": keys[file], "path": file})
	}
	for file, key := range keys {
		if key != file {
			source["items"] = items
		}
	}
	return source
}

func configMapObject(metadata map[string]any, files map[string][]byte) map[string]any {
	text, binary := map[string]any{}, map[string]any{}
	for file, key := range configMapKeys(files) {
		if isYAMLString(files[file]) {
			text[key] = string(files[file])
		} else {
			binary[key] = base64.StdEncoding.EncodeToString(files[file])
		}
	}
	object := map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": text}
	if len(binary) > 0 {
		object["binaryData"] = binary
	}
	return object
}

// isYAMLString reports whether data survives as a string in a ConfigMap. The encoder corrupts some text that starts with white space.
func isYAMLString(data []byte) bool {
	var decoded map[string]map[string]string
	encoded, err := yaml.Marshal(map[string]any{"data": map[string]any{"key": string(data)}})
	return err == nil && utf8.Valid(data) && yaml.Unmarshal(encoded, &decoded) == nil && decoded["data"]["key"] == string(data)
}

// checkClientSideApplySize refuses an object that does not fit into the annotation in which `kubectl apply` copies it. That limit is lower
// than a ConfigMap's own.
func checkClientSideApplySize(object map[string]any) error {
	size := manifest.ClientSideApplyBytes(object)
	if size <= manifest.MaxAnnotationBytes {
		return nil
	}
	return failure.WithHint(failure.InvalidInput(fmt.Errorf("the topology and its files are too large for the Job's %s: it needs %d "+
		"bytes, but `kubectl apply` accepts %d", object["kind"], size, manifest.MaxAnnotationBytes)), jobfiles.HintUseImage)
}
