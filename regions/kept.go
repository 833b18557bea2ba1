package regions

import (
	"encoding/json"
	"fmt"
	"strings"
)

// keptVersion is the version of the documents in which a cluster stores lists. Readers refuse an unknown major version; minor
// versions only add to the format.
const keptVersion = "1.0"

// kept is such a document with one list, the newest entry first. It keeps what a newer version of quorate has added.
type kept struct {
	what    string // the key of the list
	members map[string]json.RawMessage
	entries []json.RawMessage
}

// laterFormat is the error for a document with a major version that this quorate does not know.
type laterFormat struct{ what, version string }

func (e laterFormat) Error() string {
	return fmt.Sprintf("the recorded %s have format version %q, but this version of quorate only reads 1.x: upgrade quorate", e.what,
		e.version)
}

// openKept reads a document. Empty text gives an empty document, and so does an error, so that the list can be started again.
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
