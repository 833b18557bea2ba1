package main

import (
	"bytes"
	_ "embed" // the table of changes
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

//go:embed changes.yaml
var changesFile []byte

// change describes the effect of changing a field of a running deployment. changes.yaml documents its keys.
type change struct {
	To    any
	From  yaml.Node
	With  map[string]any
	Later later
	But   string
}

// later says whether a field can be changed after installation.
type later string

const (
	never    later = "never"
	restarts later = "restarts"
	free     later = "free"
)

func (l later) text() string {
	return map[later]string{never: "no", restarts: "yes, restarts replicas", free: "yes"}[l]
}

func readChanges() (map[string]change, error) {
	changes := map[string]change{}
	decoder := yaml.NewDecoder(bytes.NewReader(changesFile))
	decoder.KnownFields(true)
	if err := decoder.Decode(&changes); err != nil {
		return nil, fmt.Errorf("read changes.yaml: %w", err)
	}
	for path, c := range changes {
		if c.Later.text() == "" {
			return nil, fmt.Errorf("changes.yaml: %s: later must be never, restarts or free, not %q", path, c.Later)
		}
	}
	return changes, nil
}

// changeOf returns the entry for a field, or for its nearest ancestor that has one.
func changeOf(changes map[string]change, path string) (change, bool) {
	for rest := path; rest != ""; {
		if c, found := changes[rest]; found {
			return c, true
		}
		cut := strings.LastIndexByte(rest, '.')
		if strings.HasSuffix(rest, "[]") {
			cut = len(rest) - len("[]")
		}
		rest = rest[:max(cut, 0)]
	}
	return change{}, false
}
