package regions

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

// TopologyHistory holds the topologies of a cluster's latest runs, newest first, for rollbacks. It is gzip-compressed JSON, because a large
// topology is long and repetitive.
type TopologyHistory string

// The topology history is limited, because a ConfigMap holds at most 1 MiB and every observation reads it.
const (
	maxRecordedTopologies   = 10
	maxTopologyHistoryBytes = 128 << 10 // compressed
	maxDecompressedBytes    = maxRecordedTopologies * 2 * MaxFileSize
)

type topologyEntry struct {
	ID   string `json:"id"`
	Text string `json:"text"`
	// Clean is the digest of the redacted text. Entries written up to commit 15f7125 lack it, and their ID is the digest of the
	// unredacted text. If such an entry was redacted later, Clean shows that its text is intact.
	Clean string `json:"clean,omitempty"`
}

// TopologyID returns a digest of the topology with its Secret values redacted, so that they cannot be guessed from the digest.
func TopologyID(text string) string {
	redacted, hadSecrets, err := RedactSecrets(text)
	if err != nil {
		return sha256Digest(text)
	}
	return redactedTopologyID(redacted, hadSecrets)
}

func redactedTopologyID(redacted string, hadSecrets bool) string {
	if hadSecrets {
		redacted = redactedIDPrefix + redacted
	}
	return sha256Digest(redacted)
}

// redactedIDPrefix is prepended to redacted text when its ID is computed. It is part of the stored IDs.
const redactedIDPrefix = "without secrets\n"

func sha256Digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// idMatchesText reports whether the ID is the text's digest, so that the text is as trustworthy as the ID.
func (k topologyEntry) idMatchesText() bool {
	return k.ID == sha256Digest(k.Text) || k.ID == sha256Digest(redactedIDPrefix+k.Text)
}

// ParseFunc parses a recorded topology, even one that is no longer valid. It returns nil for other text. Package load implements it.
type ParseFunc func(text string) *Topology

// WithTopology prepends a redacted topology, and redacts the existing entries. With empty text it does only the latter. It drops the oldest
// entries beyond the limits, and does not store a topology that alone exceeds them. Unreadable documents are handled as in
// RunHistory.WithRun.
func (t TopologyHistory) WithTopology(text string) (TopologyHistory, error) {
	known, err := t.decompress()
	if _, later := errors.AsType[unsupportedFormatError](err); later {
		return t, err
	}
	before := t
	if known.redactTopologies() {
		if before, err = compressTopologies(known); err != nil {
			return t, err
		}
	}
	if text == "" || len(known.entries) > 0 && decodeTopologyEntry(known.entries[0]).isEntryFor(text) {
		return before, nil
	}
	redacted, hadSecrets, err := RedactSecrets(text)
	if err != nil {
		return before, err
	}
	id := redactedTopologyID(redacted, hadSecrets)
	entry, err := json.Marshal(topologyEntry{id, redacted, sha256Digest(redacted)})
	if err != nil {
		return before, fmt.Errorf("cannot encode topology %s: %w", id, err)
	}
	known.entries = slices.DeleteFunc(known.entries, func(e json.RawMessage) bool { return decodeTopologyEntry(e).ID == id })
	known.entries = slices.Insert(known.entries, 0, json.RawMessage(entry))
	for known.entries = known.entries[:min(len(known.entries),
		maxRecordedTopologies)]; len(known.entries) > 0; known.entries = known.entries[:len(known.entries)-1] {
		compressed, err := compressTopologies(known)
		if err != nil || len(compressed) <= maxTopologyHistoryBytes {
			return compressed, err
		}
	}
	return before, nil
}

// redactedDigestMatches reports whether the text is unchanged since it was redacted.
func (k topologyEntry) redactedDigestMatches() bool { return k.Clean == sha256Digest(k.Text) }

// isEntryFor reports whether this is a valid entry with exactly this text.
func (k topologyEntry) isEntryFor(text string) bool { return k.Text == text && k.idMatchesText() }

// redactTopologies redacts all entries, and reports whether any changed. The IDs stay, because runs refer to them.
func (k *versionedList) redactTopologies() (changed bool) {
	for i, entry := range k.entries {
		found := decodeTopologyEntry(entry)
		if found.ID == "" || found.redactedDigestMatches() {
			continue
		}
		redacted, _, err := RedactSecrets(found.Text)
		if err != nil {
			redacted = "" // unparsable text cannot be redacted or rolled back to
		}
		fields := map[string]json.RawMessage{} // preserve fields from a newer quorate
		if redacted == found.Text && !found.idMatchesText() || json.Unmarshal(entry, &fields) != nil {
			continue
		}
		if fields["text"] = jsonString(redacted); found.idMatchesText() {
			fields["clean"] = jsonString(sha256Digest(redacted))
		}
		if text, err := json.Marshal(fields); err == nil {
			k.entries[i], changed = text, true
		}
	}
	return changed
}

func jsonString(text string) json.RawMessage {
	out, _ := json.Marshal(text) // a string can always be encoded
	return out
}

// TextByID returns a topology whose text matches the ID, or "" if it is no longer stored or is unreadable.
func (t TopologyHistory) TextByID(id string) string {
	return t.findText(id, topologyEntry.idMatchesText)
}

// Texts returns the intact topologies, newest first.
func (t TopologyHistory) Texts() (texts []string) {
	known, _ := t.decompress() // a corrupt history has no entries
	for _, entry := range known.entries {
		if found := decodeTopologyEntry(entry); found.idMatchesText() || found.redactedDigestMatches() {
			texts = append(texts, found.Text)
		}
	}
	return texts
}

// findText returns the text of the first valid entry with the ID.
func (t TopologyHistory) findText(id string, isValid func(topologyEntry) bool) string {
	known, _ := t.decompress()
	for _, entry := range known.entries {
		if found := decodeTopologyEntry(entry); found.ID == id && isValid(found) {
			return found.Text
		}
	}
	return ""
}

// majorityRedactedText returns a topology that was redacted after it got its ID. The ID cannot verify such text, so a majority of the
// clusters with a topology history must agree on it.
func majorityRedactedText(states []ClusterState, id string) string {
	var texts []string
	for _, s := range states {
		if s.Stored.Topologies != "" {
			texts = append(texts, s.Stored.Topologies.findText(id, topologyEntry.redactedDigestMatches))
		}
	}
	if text, times := mostCommon(texts, func(a, b string) bool { return a == b }); 2*times > len(texts) {
		return text
	}
	return ""
}

func (t TopologyHistory) decompress() (versionedList, error) {
	if t == "" {
		return parseVersionedList("", "topologies")
	}
	reader, err := gzip.NewReader(bytes.NewReader([]byte(t)))
	var text []byte
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(reader, maxDecompressedBytes))
	}
	if err != nil {
		empty, _ := parseVersionedList("", "topologies")
		return empty, fmt.Errorf("the topologies in the state ConfigMap are corrupt: %w", err)
	}
	return parseVersionedList(string(text), "topologies")
}

func compressTopologies(document versionedList) (TopologyHistory, error) {
	text, err := document.encodeJSON()
	if err != nil {
		return "", err
	}
	var out bytes.Buffer
	writer := gzip.NewWriter(&out)
	if _, err := writer.Write([]byte(text)); err != nil {
		return "", fmt.Errorf("cannot compress the topologies: %w", err)
	}
	if err := writer.Close(); err != nil {
		return "", fmt.Errorf("cannot compress the topologies: %w", err)
	}
	return TopologyHistory(out.String()), nil
}

// decodeTopologyEntry returns the zero value for a corrupt entry.
func decodeTopologyEntry(entry json.RawMessage) topologyEntry {
	var out topologyEntry
	if json.Unmarshal(entry, &out) != nil {
		return topologyEntry{}
	}
	return out
}

// MaxFileSize is the size limit of a topology file, in bytes.
const MaxFileSize = 1 << 20
