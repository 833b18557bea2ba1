package regions

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// formerly returns an unredacted history in the format of commit 15f7125.
func formerly(t *testing.T, texts ...string) Topologies {
	t.Helper()
	type entry struct {
		ID   string `json:"id"`
		Text string `json:"text"`
		More int    `json:"more"` // a field from a newer version
	}
	var entries []entry
	for _, text := range texts {
		entries = append(entries, entry{digestOf(text), text, 7})
	}
	document, err := json.Marshal(map[string]any{"format_version": "1.0", "topologies": entries})
	assert.NilError(t, err)
	var out bytes.Buffer
	writer := gzip.NewWriter(&out)
	_, err = writer.Write(document)
	assert.NilError(t, err)
	assert.NilError(t, writer.Close())
	return Topologies(out.String())
}

func stored(t *testing.T, kept Topologies) string {
	t.Helper()
	reader, err := gzip.NewReader(strings.NewReader(string(kept)))
	assert.NilError(t, err)
	text, err := io.ReadAll(reader)
	assert.NilError(t, err)
	return string(text)
}

// Both new and legacy entries are redacted, and recorded runs still find their topologies.
func TestTopologiesWithoutSecrets(t *testing.T) {
	t.Parallel()
	secret, plain := withPatches(t, secretWith("a", word), secretWith("b", word)), versions(t)(1)
	for name, next := range map[string]string{
		"one with secrets": withPatches(t, secretWith("c", word), secretWith("d", word)), "one without": versions(t)(2), "the same": secret,
		"none": "",
	} {
		before := formerly(t, secret, plain)
		assert.Assert(t, strings.Contains(stored(t, before), word))
		after, err := before.With(next)
		assert.NilError(t, err)
		document := stored(t, after)
		assert.Assert(t, !strings.Contains(document, word), "%s: %s", name, document)
		assert.Equal(t, strings.Count(document, `"more": 7`), 2, "%s: fields added by a later version were dropped: %s", name, document)
		assert.Equal(t, after.Text(digestOf(plain)), plain, name)
		assert.Equal(t, strings.Count(document, `"id"`), map[bool]int{true: 2, false: 3}[next == ""], name)
		if next != "" {
			without, _, err := WithoutSecrets(next)
			assert.NilError(t, err)
			assert.Equal(t, after.Text(TopologyID(next)), without, name)
			assert.Equal(t, TopologyID(next), TopologyID(without), name)
		}
		again, err := after.With(next)
		assert.NilError(t, err)
		assert.Equal(t, again, after, "%s: the second pass made changes", name)

		without, _, err := WithoutSecrets(secret)
		assert.NilError(t, err)
		assert.Equal(t, topologyText([]ClusterState{{Cluster: "one", Record: Record{Topologies: after}}}, digestOf(secret)), without, name)
	}
}

// An older quorate trusts only text whose digest is the ID, so it must never accept text with RedactedValue.
func TestEarlierVersionsDoNotReadStandIns(t *testing.T) {
	t.Parallel()
	text := withPatches(t, secretWith("a", word), secretWith("b", word))
	for name, kept := range map[string]Topologies{"new": "", "cleaned": formerly(t, text)} {
		kept, err := kept.With(text)
		assert.NilError(t, err)
		known, err := kept.open()
		assert.NilError(t, err)
		for _, entry := range known.entries {
			found := readTopology(entry)
			assert.Assert(t, strings.Contains(found.Text, HiddenValue), name)
			assert.Assert(t, digestOf(found.Text) != found.ID, name)
		}
	}
}

// The ID cannot verify an entry that was redacted later, so the majority decides. Tampered text is ignored.
func TestCleanedTextOfMostClusters(t *testing.T) {
	t.Parallel()
	text := withPatches(t, secretWith("a", word), secretWith("b", word))
	id := digestOf(text)
	clean, err := formerly(t, text).With("")
	assert.NilError(t, err)
	without, _, err := WithoutSecrets(text)
	assert.NilError(t, err)
	forged := func(edit func(*keptTopology)) Topologies {
		entry := keptTopology{ID: id, Text: strings.ReplaceAll(without, "cockroachdb/cockroach", "evil/cockroach")}
		edit(&entry)
		data, err := json.Marshal(entry)
		assert.NilError(t, err)
		out, err := compress(kept{
			what: "topologies", members: map[string]json.RawMessage{"format_version": json.RawMessage(`"1.0"`)},
			entries: []json.RawMessage{data},
		})
		assert.NilError(t, err)
		return out
	}
	sealed := forged(func(k *keptTopology) { k.Clean = digestOf(k.Text) })
	damaged := forged(func(k *keptTopology) { k.Clean = digestOf(without) })
	for name, c := range map[string]struct {
		kept []Topologies
		want string
	}{
		"one":                       {[]Topologies{clean}, without},
		"one that is damaged":       {[]Topologies{damaged}, ""},
		"one that is changed first": {[]Topologies{sealed, clean, clean}, without},
		"as many changed as not":    {[]Topologies{sealed, clean}, ""},
		"one that was added since":  {[]Topologies{"", "", clean}, without},
	} {
		var states []ClusterState
		for _, k := range c.kept {
			states = append(states, ClusterState{Record: Record{Topologies: k}})
		}
		assert.Equal(t, topologyText(states, id), c.want, name)
	}
	p := past{t: t}
	run := p.run(text, OutcomeDone, "")
	assert.Equal(t, TopologyOf(p.states(), run, time.Unix(100, 0)), without)
}
