package regions

import (
	"encoding/json"
	"fmt"
	"strings"
)

// listFormatVersion is the format version of lists in the state ConfigMap. Readers reject an unknown major version; minor versions only add
// fields.
const listFormatVersion = "1.0"

// versionedList is a JSON document with one list, newest entry first. It preserves fields that a newer quorate has added.
type versionedList struct {
	listKey string
	fields  map[string]json.RawMessage
	entries []json.RawMessage
}

// unsupportedFormatError reports a document with an unknown major version.
type unsupportedFormatError struct{ listKey, version string }

func (e unsupportedFormatError) Error() string {
	return fmt.Sprintf("the recorded %s have format version %q, but this version of quorate only reads 1.x: upgrade quorate", e.listKey,
		e.version)
}

// parseVersionedList parses a document. It returns an empty one for empty text and on error, so that the caller can start a new list.
func parseVersionedList(text, listKey string) (versionedList, error) {
	empty := func() versionedList {
		return versionedList{listKey: listKey, fields: map[string]json.RawMessage{"format_version": json.RawMessage(`"` +
			listFormatVersion + `"`)}}
	}
	if text == "" {
		return empty(), nil
	}
	k := empty()
	err := json.Unmarshal([]byte(text), &k.fields)
	var version string
	if err == nil {
		err = json.Unmarshal(k.fields["format_version"], &version)
	}
	if major, _, _ := strings.Cut(version, "."); err == nil && major != "1" {
		return empty(), unsupportedFormatError{listKey, version}
	}
	if err == nil {
		err = json.Unmarshal(k.fields[listKey], &k.entries)
	}
	if err != nil {
		return empty(), fmt.Errorf("the recorded %s are corrupt: %w", listKey, err)
	}
	return k, nil
}

func (k versionedList) encodeJSON() (string, error) {
	entries, err := json.Marshal(k.entries)
	if err != nil {
		return "", fmt.Errorf("cannot encode the %s: %w", k.listKey, err)
	}
	k.fields[k.listKey] = entries
	text, err := json.MarshalIndent(k.fields, "", " ")
	if err != nil {
		return "", fmt.Errorf("cannot encode the %s: %w", k.listKey, err)
	}
	return string(text), nil
}
