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

// Topologies are the topologies that a cluster's latest runs worked towards, newest first, so that one of them can be restored.
// It is a document compressed with gzip, since a topology of hundreds of clusters is long and repeats much.
type Topologies string

// What a cluster keeps of topologies is limited: a ConfigMap has room for 1 MiB, and every look at the cluster reads it.
const (
	mostTopologies    = 10
	mostTopologyBytes = 128 << 10 // compressed
	mostTopologyText  = mostTopologies * 2 * maxFileSize
)

// keptTopology is one of the kept topologies.
type keptTopology struct {
	ID   string `json:"id"`
	Text string `json:"text"`
	// Clean is the digest of the text without any values of Secrets. Up to commit 15f7125 there was no such field, and the ID
	// was the digest of a text that could contain such values. If they were removed later, Clean shows that the text is not
	// damaged.
	Clean string `json:"clean,omitempty"`
}

// TopologyID returns the ID of a topology. It is made from the text without the values that its patches write into Secrets:
// otherwise somebody who knows the rest of the text could guess them from the digest.
func TopologyID(text string) string {
	without, some, err := WithoutSecrets(text)
	if err != nil {
		return digestOf(text)
	}
	return idOf(without, some)
}

// idOf returns the ID of a text without secrets; some says whether any were removed.
func idOf(without string, some bool) string {
	if some {
		without = withoutSecrets + without
	}
	return digestOf(without)
}

// withoutSecrets is put before a text from which secrets were removed when its ID is made. So an older quorate, which does not
// know about them, does not take the text for a complete one and writes no HiddenValue into a Secret.
const withoutSecrets = "without secrets\n"

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// named reports whether the ID follows from the text, so that the text can be trusted if the ID can.
func (k keptTopology) named() bool {
	return k.ID == digestOf(k.Text) || k.ID == digestOf(withoutSecrets+k.Text)
}

// Uncommented returns a topology file without its comments: they are for its readers, and may say things that no cluster should keep.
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

// With puts a topology in front, without the values of Secrets, and removes such values from the topologies that are already
// there. With an empty text it only does the latter. If there are too many, the oldest are dropped; a topology that is too
// large even alone is not kept. Documents that cannot be read are treated as in Runs.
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

// whole reports whether the text is the same as when its secrets were removed.
func (k keptTopology) whole() bool { return k.Clean == digestOf(k.Text) }

// is reports whether this is the entry of a text without secrets.
func (k keptTopology) is(text string) bool { return k.Text == text && k.named() }

// clean removes the values of Secrets from all entries, and reports whether any entry has changed. The IDs stay, since runs
// refer to them.
func (k *kept) clean() (changed bool) {
	for i, entry := range k.entries {
		found := readTopology(entry)
		if found.ID == "" || found.whole() {
			continue
		}
		without, _, err := WithoutSecrets(found.Text)
		if err != nil {
			without = "" // nobody can go back to it, or tell what is in it
		}
		members := map[string]json.RawMessage{} // a later quorate may have added some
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

// Text returns the text of a topology, whose ID must follow from it. It is empty if the topology is not on record any more, or
// cannot be read.
func (t Topologies) Text(id string) string { return t.find(id, keptTopology.named) }

// find returns the text of a topology by its ID, if the entry is right.
func (t Topologies) find(id string, right func(keptTopology) bool) string {
	known, _ := t.open()
	for _, entry := range known.entries {
		if found := readTopology(entry); found.ID == id && right(found) {
			return found.Text
		}
	}
	return ""
}

// cleanedText returns the text of a topology from which values of Secrets were removed after it had got its ID. The ID does not
// show whether the text is the right one, so most of the clusters that keep topologies must have the same text.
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

// readTopology returns a topology without an ID if the entry is damaged.
func readTopology(entry json.RawMessage) keptTopology {
	var out keptTopology
	if json.Unmarshal(entry, &out) != nil {
		return keptTopology{}
	}
	return out
}
