package main

import (
	"bytes"
	_ "embed" // the table of changes
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

//go:embed changes.yaml
var changesYAML []byte

// fieldChange describes the effect of changing a field of a running deployment. changes.yaml documents its keys.
type fieldChange struct {
	To    any
	From  yaml.Node
	With  map[string]any
	Later mutability
	But   string
}

// mutability indicates whether a field can be changed after installation.
type mutability string

const (
	immutable             mutability = "never"
	mutableWithRestart    mutability = "restarts"
	mutableWithoutRestart mutability = "free"
)

func (l mutability) displayText() string {
	return map[mutability]string{immutable: "no", mutableWithRestart: "yes, restarts replicas", mutableWithoutRestart: "yes"}[l]
}

func readFieldChanges() (map[string]fieldChange, error) {
	changes := map[string]fieldChange{}
	decoder := yaml.NewDecoder(bytes.NewReader(changesYAML))
	decoder.KnownFields(true)
	if err := decoder.Decode(&changes); err != nil {
		return nil, fmt.Errorf("read changes.yaml: %w", err)
	}
	for path, c := range changes {
		if c.Later.displayText() == "" {
			return nil, fmt.Errorf("changes.yaml: %s: later must be never, restarts or free, not %q", path, c.Later)
		}
	}
	return changes, nil
}

// findFieldChange returns the entry for a field, or for its nearest ancestor that has one.
func findFieldChange(changes map[string]fieldChange, path string) (fieldChange, bool) {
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
	return fieldChange{}, false
}
