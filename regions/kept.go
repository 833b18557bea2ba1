package regions

import (
	"encoding/json"
	"fmt"
	"strings"
)

// keptVersion is the format version of lists in the state ConfigMap. Readers reject an unknown major version; minor versions only add
// fields.
const keptVersion = "1.0"

// kept is a JSON document with one list, newest entry first. It preserves fields that a newer quorate has added.
type kept struct {
	what    string
	members map[string]json.RawMessage
	entries []json.RawMessage
}

// laterFormat reports a document with an unknown major version.
type laterFormat struct{ what, version string }

func (e laterFormat) Error() string {
	return fmt.Sprintf("the recorded %s have format version %q, but this version of quorate only reads 1.x: upgrade quorate", e.what,
		e.version)
}

// openKept parses a document. It returns an empty one for empty text and on error, so that the caller can start a new list.
func openKept(text, what string) (kept, error) {
	empty := func() kept {
		return kept{what: what, members: map[string]json.RawMessage{"format_version": json.RawMessage(`"` + keptVersion + `"`)}}
	}
	if text == "" {
		return empty(), nil
	}
	k := empty()
	err := json.Unmarshal([]byte(text), &k.members)
	var version string
	if err == nil {
		err = json.Unmarshal(k.members["format_version"], &version)
	}
	if major, _, _ := strings.Cut(version, "."); err == nil && major != "1" {
		return empty(), laterFormat{what, version}
	}
	if err == nil {
		err = json.Unmarshal(k.members[what], &k.entries)
	}
	if err != nil {
		return empty(), fmt.Errorf("the recorded %s are corrupt: %w", what, err)
	}
	return k, nil
}

func (k kept) encode() (string, error) {
	entries, err := json.Marshal(k.entries)
	if err != nil {
		return "", fmt.Errorf("cannot encode the %s: %w", k.what, err)
	}
	k.members[k.what] = entries
	text, err := json.MarshalIndent(k.members, "", " ")
	if err != nil {
		return "", fmt.Errorf("cannot encode the %s: %w", k.what, err)
	}
	return string(text), nil
}
