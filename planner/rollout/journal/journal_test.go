package journal

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"gotest.tools/v3/golden"
)

// fakeFile tracks how many of its bytes are durable.
type fakeFile struct {
	bytes.Buffer
	durable  int // length at the last Sync
	capacity int // bytes that may still be written; negative: no limit
	syncErr  error
}

var errDiskFull = errors.New("no space left on device")

func (d *fakeFile) Write(p []byte) (int, error) {
	if d.capacity >= 0 && len(p) > d.capacity {
		n, _ := d.Buffer.Write(p[:d.capacity])
		d.capacity = 0
		return n, errDiskFull
	}
	if d.capacity >= 0 {
		d.capacity -= len(p)
	}
	return d.Buffer.Write(p)
}

func (d *fakeFile) Sync() error {
	if d.syncErr == nil {
		d.durable = d.Len()
	}
	return d.syncErr
}

func newTickingClock() func() time.Time {
	now := time.Date(2026, 1, 1, 10, 0, 0, 0, time.FixedZone("CET", 3600))
	return func() time.Time { now = now.Add(time.Second); return now }
}

func writeSampleJournal(t testing.TB) *fakeFile {
	t.Helper()
	d := &fakeFile{capacity: -1}
	j := New(d, "run-1", newTickingClock())
	for _, e := range []Entry{
		{Event: RunStarted, Detail: "sha256:0a1b"},
		{
			Event: StepIntended, Step: "use1/apply", Kind: "apply", Cluster: "use1",
			Seen: map[string]map[string]string{"use1": {"pods": "17"}},
		},
		{Event: StepWrote, Step: "use1/apply", Object: "StatefulSet/bank", ResourceVersion: "18"},
		{Event: StepFailed, Step: "use1/apply", Detail: "a line\nand another, with ünicode"},
		{Event: RunEnded},
	} {
		if err := j.Append(e); err != nil {
			t.Fatal(err)
		}
		if d.durable != d.Len() {
			t.Fatalf("entry %s is not durable when Append returns", e.Event)
		}
	}
	return d
}

func TestAppendFillsInMetadata(t *testing.T) {
	entries, err := Replay(&writeSampleJournal(t).Buffer)
	if err != nil || len(entries) != 5 {
		t.Fatalf("%d entries, %v", len(entries), err)
	}
	for i, e := range entries {
		if e.Sequence != i+1 || e.Run != "run-1" || e.FormatVersion != FormatVersion || e.Time.Location() != time.UTC {
			t.Errorf("entry %d is %+v", i, e)
		}
	}
	if e := entries[1]; e.Seen["use1"]["pods"] != "17" || e.Time.Format(time.RFC3339) != "2026-01-01T09:00:02Z" {
		t.Errorf("entry 2 is %+v", e)
	}
}

// A crash may leave any prefix of a journal. Exactly its complete entries are read.
func TestReplayIgnoresTornWrite(t *testing.T) {
	complete := writeSampleJournal(t).Bytes()
	all, err := Replay(bytes.NewReader(complete))
	if err != nil {
		t.Fatal(err)
	}
	for n := range len(complete) + 1 {
		prefix := complete[:n]
		entries, err := Replay(bytes.NewReader(prefix))
		if err != nil {
			t.Fatalf("after %d bytes: %v", n, err)
		}
		want := bytes.Count(prefix, []byte("\n"))
		if len(entries) != want || want > 0 && !reflect.DeepEqual(entries, all[:want]) {
			t.Fatalf("after %d bytes: %d entries, want %d", n, len(entries), want)
		}
	}
	// Some file systems fill a torn tail with zeros.
	entries, err := Replay(bytes.NewReader(append(bytes.Clone(complete), make([]byte, 40)...)))
	if err != nil || len(entries) != len(all) {
		t.Errorf("with a tail of zeros: %d entries, %v", len(entries), err)
	}
}

func TestReplayRejectsCorruptEntries(t *testing.T) {
	lines := strings.SplitAfter(writeSampleJournal(t).String(), "\n")
	tests := []struct {
		name string
		edit func([]string) []string
	}{
		{"in the middle", func(l []string) []string { l[1] = "{\"seq\":2,\n"; return l }},
		{"at the end", func(l []string) []string { l[4] = l[4][:20] + "\n"; return l }},
		{"a line missing", func(l []string) []string { return append(l[:2], l[3:]...) }},
		{"the first missing", func(l []string) []string { return l[1:] }},
		{"an empty line", func(l []string) []string { l[1] = "\n" + l[1]; return l }},
		{"null", func(l []string) []string { l[1] = "null\n"; return l }},
		{"of another run", func(l []string) []string { l[2] = strings.Replace(l[2], "run-1", "run-2", 1); return l }},
		{"of the future", func(l []string) []string { l[2] = strings.Replace(l[2], `"1.0"`, `"2.0"`, 1); return l }},
	}
	var out strings.Builder
	for _, test := range tests {
		edited := strings.Join(test.edit(append([]string(nil), lines...)), "")
		entries, err := Replay(strings.NewReader(edited))
		for i, e := range entries {
			if e.Sequence != i+1 {
				t.Errorf("%s: entry %d returned with the error is %+v", test.name, i, e)
			}
		}
		fmt.Fprintf(&out, "%s: %v\n", test.name, err)
	}
	golden.Assert(t, out.String(), "errors-damaged.golden")
}

func TestReplayReturnsReadError(t *testing.T) {
	broken := errors.New("input/output error")
	if _, err := Replay(iotest.ErrReader(broken)); !errors.Is(err, broken) {
		t.Errorf("got %v", err)
	}
}

func TestReplayReadsLongEntries(t *testing.T) {
	d := &fakeFile{capacity: -1}
	j := New(d, "run", newTickingClock())
	for range 2 {
		if err := j.Append(Entry{Event: StepFailed, Detail: strings.Repeat("x", 3<<20)}); err != nil {
			t.Fatal(err)
		}
	}
	if entries, err := Replay(&d.Buffer); err != nil || len(entries) != 2 {
		t.Errorf("%d entries, %v", len(entries), err)
	}
}

// After a partial write nothing more is written, even once space is available. Earlier entries stay readable.
func TestAppendStopsAfterDiskFull(t *testing.T) {
	for capacity := range 400 { // covers the first few lines
		d := &fakeFile{capacity: capacity}
		j := New(d, "run-1", newTickingClock())
		var failed error
		appended := 0
		for range 6 {
			err := j.Append(Entry{Event: StepDone})
			switch {
			case failed != nil && !errors.Is(err, errDiskFull):
				t.Fatalf("with space for %d bytes, Append continues after a failure: %v", capacity, err)
			case failed == nil && err == nil:
				appended++
			case failed == nil:
				failed, d.capacity = err, -1
			}
		}
		entries, err := Replay(&d.Buffer)
		if err != nil || len(entries) != appended {
			t.Fatalf("with space for %d bytes: %d of %d entries, %v", capacity, len(entries), appended, err)
		}
	}
}

// An entry that may not be durable does not count as appended.
func TestAppendStopsAfterSyncFailure(t *testing.T) {
	d := &fakeFile{capacity: -1, syncErr: errors.New("input/output error")}
	j := New(d, "run-1", newTickingClock())
	if err := j.Append(Entry{Event: RunStarted}); !errors.Is(err, d.syncErr) {
		t.Fatalf("got %v", err)
	}
	was := d.syncErr
	d.syncErr = nil
	if err := j.Append(Entry{Event: RunStarted}); !errors.Is(err, was) {
		t.Errorf("after a failed sync: %v", err)
	}
}

func TestConcurrentAppends(t *testing.T) {
	d := &fakeFile{capacity: -1}
	j := New(d, "run-1", newTickingClock())
	done := make(chan error)
	for range 8 {
		go func() {
			var err error
			for range 50 {
				err = errors.Join(err, j.Append(Entry{Event: StepDone}))
			}
			done <- err
		}()
	}
	for range 8 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	if entries, err := Replay(&d.Buffer); err != nil || len(entries) != 400 {
		t.Errorf("%d entries, %v", len(entries), err)
	}
}

// FuzzReplay checks that replayed entries are always in sequence, and that a torn tail does not affect them.
func FuzzReplay(f *testing.F) {
	f.Add(writeSampleJournal(f).Bytes())
	f.Add([]byte("{}\n"))
	f.Add([]byte("\x00\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		entries, err := Replay(bytes.NewReader(data))
		for i, e := range entries {
			if e.Sequence != i+1 || e.Run != entries[0].Run {
				t.Fatalf("entry %d is %+v", i, e)
			}
		}
		if err == nil && len(entries) != bytes.Count(data, []byte("\n")) {
			t.Fatalf("%d entries of %q without an error", len(entries), data)
		}
		if again, _ := Replay(bytes.NewReader(append(bytes.Clone(data), "{torn"...))); err == nil && len(data) > 0 &&
			data[len(data)-1] == '\n' && len(again) != len(entries) {
			t.Errorf("a torn tail changes the entries before it")
		}
	})
}
