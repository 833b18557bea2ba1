// Package scripts describes the ConfigMap with a profile's scripts: its desired files, their packed form, whether a pod has them, and the
// previous files that it keeps while an update is untested. The package is pure.
package scripts

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// Files has the content of each key of the ConfigMap.
type Files map[string]string

// Name returns the name of the ConfigMap, or "" if the profile has none.
func Name(t *regions.Topology, spec *profiles.Scripts) string {
	if spec == nil {
		return ""
	}
	return t.Metadata.Name + spec.ConfigMapSuffix
}

// Find returns the ConfigMap among a cluster's objects, or nil.
func Find(t *regions.Topology, spec *profiles.Scripts, objects []map[string]any) map[string]any {
	for _, object := range objects {
		if metadata, _ := object["metadata"].(map[string]any); object["kind"] == "ConfigMap" && metadata["name"] == Name(t, spec) {
			return object
		}
	}
	return nil
}

// FilesOf returns the files of a ConfigMap, which may be nil.
func FilesOf(object map[string]any) Files {
	data, _ := object["data"].(map[string]any)
	out := Files{}
	for name, value := range data {
		out[name], _ = value.(string)
	}
	return out
}

// In returns a copy of a ConfigMap that has these files.
func (f Files) In(object map[string]any) map[string]any {
	out, data := maps.Clone(object), map[string]any{}
	for name, text := range f {
		data[name] = text
	}
	out["data"] = data
	return out
}

// Checksum returns the text that sha256sum prints for a file's content.
func Checksum(content string) string {
	sum := sha256.Sum256([]byte(content))
	return hex.EncodeToString(sum[:])
}

// AreMounted reports whether the output of scripts.checksums lists every file with its checksum.
func (f Files) AreMounted(output string) bool {
	mounted := map[string]string{}
	for line := range strings.Lines(output) {
		if fields := strings.Fields(line); len(fields) == 2 {
			mounted[path.Base(strings.TrimPrefix(fields[1], "*"))] = fields[0]
		}
	}
	for name, content := range f {
		if mounted[name] != Checksum(content) {
			return false
		}
	}
	return true
}

// RestartVersionKey is the optional file whose content changes with each fix that a running member gets only by restarting.
const RestartVersionKey = "restart-version.txt"

// PreviousKey is the key of the ConfigMap that has a Previous until the new files have passed their test. One write stores both.
const PreviousKey = "quorate-previous-files"

const formatVersion = "1.0"

// Previous is the state before an update, to which it returns if it fails.
type Previous struct {
	Files Files `json:"files"`
	// Healthy are the cluster's replicas that passed the health check.
	Healthy []regions.ReplicaID `json:"healthy"`
}

type storedPrevious struct {
	FormatVersion string `json:"format_version"`
	Previous
}

// WithPrevious returns the data of a ConfigMap whose update is untested.
func (f Files) WithPrevious(p Previous) Files {
	text, _ := json.Marshal(storedPrevious{formatVersion, p}) // strings always encode
	out := maps.Clone(f)
	out[PreviousKey] = string(text)
	return out
}

// ReadPrevious returns nil unless the data is that of an untested update.
func ReadPrevious(data Files) (*Previous, error) {
	text, isUntested := data[PreviousKey]
	if !isUntested {
		return nil, nil //nolint:nilnil // there is none
	}
	var stored storedPrevious
	if err := json.Unmarshal([]byte(text), &stored); err != nil {
		return nil, fmt.Errorf("the key %s is invalid: %w", PreviousKey, err)
	}
	if !strings.HasPrefix(stored.FormatVersion, "1.") || len(stored.Files) == 0 {
		return nil, fmt.Errorf("the key %s has no files of format %s", PreviousKey, formatVersion)
	}
	return &stored.Previous, nil
}
