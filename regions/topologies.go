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

	"go.yaml.in/yaml/v3"
)

// Topologies holds the topologies of a cluster's latest runs, newest first, for rollbacks. It is gzip-compressed JSON, because a large
// topology is long and repetitive.
type Topologies string

// The topology history is limited, because a ConfigMap holds at most 1 MiB and every observation reads it.
const (
	mostTopologies    = 10
	mostTopologyBytes = 128 << 10 // compressed
	mostTopologyText  = mostTopologies * 2 * maxFileSize
)

type keptTopology struct {
	ID   string `json:"id"`
	Text string `json:"text"`
	// Clean is the digest of the redacted text. Entries written up to commit 15f7125 lack it, and their ID is the digest of the
	// unredacted text. If such an entry was redacted later, Clean shows that its text is intact.
	Clean string `json:"clean,omitempty"`
}

// TopologyID returns a digest of the topology with its Secret values redacted, so that they cannot be guessed from the digest.
func TopologyID(text string) string {
	without, some, err := WithoutSecrets(text)
	if err != nil {
		return digestOf(text)
	}
	return idOf(without, some)
}

func idOf(without string, some bool) string {
	if some {
		without = withoutSecrets + without
	}
	return digestOf(without)
}

// withoutSecrets is prepended to redacted text when its ID is computed. An older quorate then rejects the entry, instead of writing
// RedactedValue into a Secret.
const withoutSecrets = "without secrets\n"

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// named reports whether the ID is the text's digest, so that the text is as trustworthy as the ID.
func (k keptTopology) named() bool {
	return k.ID == digestOf(k.Text) || k.ID == digestOf(withoutSecrets+k.Text)
}

// Uncommented returns a topology file without its comments, which may contain things that should not be stored in a cluster.
func Uncommented(data []byte) (string, error) {
	node := document(data, "", newFindings())
	if node == nil {
		return "", errors.New("the file does not contain a topology")
	}
	dropComments(node)
	return encoded(node)
}

func dropComments(node *yaml.Node) {
	node.HeadComment, node.LineComment, node.FootComment = "", "", ""
	for _, child := range node.Content {
		dropComments(child)
	}
}

// With prepends a redacted topology, and redacts the existing entries. With empty text it does only the latter. It drops the oldest
// entries beyond the limits, and does not store a topology that alone exceeds them. Unreadable documents are handled as in
// RunHistory.WithRun.
func (t Topologies) With(text string) (Topologies, error) {
	known, err := t.open()
	if _, later := errors.AsType[laterFormat](err); later {
		return t, err
	}
	before := t
	if known.clean() {
		if before, err = compress(known); err != nil {
			return t, err
		}
	}
	if text == "" || len(known.entries) > 0 && readTopology(known.entries[0]).is(text) {
		return before, nil
	}
	without, some, err := WithoutSecrets(text)
	if err != nil {
		return before, err
	}
	id := idOf(without, some)
	entry, err := json.Marshal(keptTopology{id, without, digestOf(without)})
	if err != nil {
		return before, fmt.Errorf("cannot encode topology %s: %w", id, err)
	}
	known.entries = slices.DeleteFunc(known.entries, func(e json.RawMessage) bool { return readTopology(e).ID == id })
	known.entries = slices.Insert(known.entries, 0, json.RawMessage(entry))
	for known.entries = known.entries[:min(len(known.entries),
		mostTopologies)]; len(known.entries) > 0; known.entries = known.entries[:len(known.entries)-1] {
		compressed, err := compress(known)
		if err != nil || len(compressed) <= mostTopologyBytes {
			return compressed, err
		}
	}
	return before, nil
}

// whole reports whether the text is unchanged since it was redacted.
func (k keptTopology) whole() bool { return k.Clean == digestOf(k.Text) }

// is reports whether this is a valid entry with exactly this text.
func (k keptTopology) is(text string) bool { return k.Text == text && k.named() }

// clean redacts all entries, and reports whether any changed. The IDs stay, because runs refer to them.
func (k *kept) clean() (changed bool) {
	for i, entry := range k.entries {
		found := readTopology(entry)
		if found.ID == "" || found.whole() {
			continue
		}
		without, _, err := WithoutSecrets(found.Text)
		if err != nil {
			without = "" // unparsable text cannot be redacted or rolled back to
		}
		members := map[string]json.RawMessage{} // preserve fields from a newer quorate
		if without == found.Text && !found.named() || json.Unmarshal(entry, &members) != nil {
			continue
		}
		if members["text"] = jsonText(without); found.named() {
			members["clean"] = jsonText(digestOf(without))
		}
		if text, err := json.Marshal(members); err == nil {
			k.entries[i], changed = text, true
		}
	}
	return changed
}

func jsonText(text string) json.RawMessage {
	out, _ := json.Marshal(text) // a string can always be encoded
	return out
}

// Text returns a topology whose text matches the ID, or "" if it is no longer stored or is unreadable.
func (t Topologies) Text(id string) string { return t.find(id, keptTopology.named) }

// find returns the text of the first valid entry with the ID.
func (t Topologies) find(id string, right func(keptTopology) bool) string {
	known, _ := t.open()
	for _, entry := range known.entries {
		if found := readTopology(entry); found.ID == id && right(found) {
			return found.Text
		}
	}
	return ""
}

// cleanedText returns a topology that was redacted after it got its ID. The ID cannot verify such text, so a majority of the clusters
// with a topology history must agree on it.
func cleanedText(states []ClusterState, id string) string {
	var told []string
	for _, s := range states {
		if s.Record.Topologies != "" {
			told = append(told, s.Record.Topologies.find(id, keptTopology.whole))
		}
	}
	if text, times := commonest(told, func(a, b string) bool { return a == b }); 2*times > len(told) {
		return text
	}
	return ""
}

func (t Topologies) open() (kept, error) {
	if t == "" {
		return openKept("", "topologies")
	}
	reader, err := gzip.NewReader(bytes.NewReader([]byte(t)))
	var text []byte
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(reader, mostTopologyText))
	}
	if err != nil {
		empty, _ := openKept("", "topologies")
		return empty, fmt.Errorf("the topologies in the state ConfigMap are corrupt: %w", err)
	}
	return openKept(string(text), "topologies")
}

func compress(document kept) (Topologies, error) {
	text, err := document.encode()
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
	return Topologies(out.String()), nil
}

// readTopology returns the zero value for a corrupt entry.
func readTopology(entry json.RawMessage) keptTopology {
	var out keptTopology
	if json.Unmarshal(entry, &out) != nil {
		return keptTopology{}
	}
	return out
}
