package view

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/matrix"
)

func sampleDNSVerifyResult() matrix.LookupReport {
	all := func(right, queried int) matrix.Cell { return matrix.Cell{Correct: right, Queried: queried} }
	name := func(n string) string { return n + ".bank.example.com." }
	return matrix.LookupReport{
		Deployment: "bank", Zone: "bank.example.com", Columns: []string{"usw1", "use1", "regions", "SRV"},
		Rows: []matrix.Row{
			{
				From: "authority 10.0.0.53:53", Kind: "authority", Cells: map[string]matrix.Cell{
					"usw1": all(4, 4), "use1": all(3, 4), "regions": all(2, 2), "SRV": all(0, 2),
				},
			},
			{
				From: "authority inside usw1", Kind: "authority", Problem: "cannot be queried: no pod is ready",
				Cells: map[string]matrix.Cell{
					"usw1": all(0, 4), "use1": all(0, 4), "regions": all(0, 2), "SRV": all(0, 2),
				},
			},
			{
				From: "inside usw1 (bank-0)", Kind: "replica", Cells: map[string]matrix.Cell{
					"usw1": all(4, 4), "use1": all(4, 4),
					"regions": all(2, 2),
				},
			},
		},
		Holes: []matrix.FailedLookup{
			{From: "authority 10.0.0.53:53", Name: name("bank-0.use1"), Type: "address", Wanted: []string{"10.1.0.4", "fd00::4"}},
			{
				From: "authority 10.0.0.53:53", Name: name("_sql._tcp"), Type: "SRV", Wanted: []string{"0 100 1 a.", "0 100 1 b."},
				Got: []string{"0 100 1 b.", "0 100 1 c."},
			},
			{
				From: "authority 10.0.0.53:53", Name: name("_sql._tcp.east"), Type: "SRV", Wanted: []string{"0 100 1 a."},
				Got: []string{"0 100 1 b."},
			},
		},
		Away: []string{name("bank-1.use1")}, Unread: map[string]string{"euw1": "connection refused"},
	}
}

func TestDNSVerifyText(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	WriteDNSVerifyTable(&out, Style{}, sampleDNSVerifyResult())
	golden.Assert(t, out.String(), "matrix.golden")
	// On a narrow terminal the columns that do not fit get a table of their own, with their headings.
	out.Reset()
	WriteDNSVerifyTable(&out, Style{Width: 42}, sampleDNSVerifyResult())
	golden.Assert(t, out.String(), "matrix-42-columns.golden")
	for line := range strings.Lines(out.String()) {
		if len(strings.TrimSuffix(line, "\n")) > 42 {
			t.Errorf("too wide: %q", line)
		}
	}
}

func TestDNSVerifyTruncatesWrongAnswers(t *testing.T) {
	t.Parallel()
	d := sampleDNSVerifyResult()
	for range maxWrongAnswersShown {
		d.Holes = append(d.Holes, d.Holes[0])
	}
	var out bytes.Buffer
	WriteDNSVerifyTable(&out, Style{}, d)
	golden.Assert(t, out.String(), "matrix-many-holes.golden")
}

func lastLine(text string) string {
	text = strings.TrimSuffix(text, "\n")
	return text[strings.LastIndex(text, "\n")+1:]
}

// Names that were not queried are not reported as correct.
func TestDNSVerifySummary(t *testing.T) {
	t.Parallel()
	row := matrix.Row{From: "a", Cells: map[string]matrix.Cell{"use1": {Correct: 1, Queried: 1}}}
	var summaries strings.Builder
	for _, c := range []struct {
		name string
		doc  matrix.LookupReport
	}{
		{"all right", matrix.LookupReport{Rows: []matrix.Row{row}}},
		{"a cluster is unread", matrix.LookupReport{Rows: []matrix.Row{row}, Unread: map[string]string{"euw1": "away"}}},
		{"nothing was asked for", matrix.LookupReport{Rows: []matrix.Row{{From: "a"}}}},
		{"nobody could be asked", matrix.LookupReport{Rows: []matrix.Row{{From: "a", Problem: "cannot be asked"}}}},
	} {
		var out strings.Builder
		WriteDNSVerifyTable(&out, Style{}, c.doc)
		fmt.Fprintf(&summaries, "%s: %s\n", c.name, lastLine(out.String()))
	}
	golden.Assert(t, summaries.String(), "matrix-last-line.golden")
}

func TestDNSVerifyJSON(t *testing.T) {
	t.Parallel()
	d := sampleDNSVerifyResult()
	d.Rows, d.Holes = d.Rows[1:2], d.Holes[:1]
	d.Rows[0].Cells = map[string]matrix.Cell{"use1": {Queried: 4}}
	const want = `{
  "format_version": "1.0",
  "right": false,
  "deployment": "bank",
  "zone": "bank.example.com",
  "columns": [
    "usw1",
    "use1",
    "regions",
    "SRV"
  ],
  "rows": [
    {
      "from": "authority inside usw1",
      "kind": "authority",
      "cells": {
        "use1": {
          "right": 0,
          "asked": 4
        }
      },
      "problem": "cannot be queried: no pod is ready"
    }
  ],
  "holes": [
    {
      "from": "authority 10.0.0.53:53",
      "name": "bank-0.use1.bank.example.com.",
      "type": "address",
      "wanted": [
        "10.1.0.4",
        "fd00::4"
      ],
      "got": []
    }
  ],
  "away": [
    "bank-1.use1.bank.example.com."
  ],
  "unread": {
    "euw1": "connection refused"
  }
}
`
	var out bytes.Buffer
	if err := WriteDNSVerifyJSON(&out, d); err != nil || out.String() != want {
		t.Errorf("%v got:\n%s\nwant:\n%s", err, out.String(), want)
	}
	out.Reset() // without any query, the result is not right
	if err := WriteDNSVerifyJSON(&out, matrix.LookupReport{Columns: []string{}, Rows: []matrix.Row{}}); err != nil ||
		!strings.Contains(out.String(), `"right": false`) || !strings.Contains(out.String(), `"holes": []`) {
		t.Errorf("%v %s", err, out.String())
	}
}
