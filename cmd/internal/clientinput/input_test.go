package clientinput

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/hooks"
)

func gzipped(text string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return out.String()
}

func readAll(r io.Reader) string {
	data, _ := io.ReadAll(r)
	return string(data)
}

func TestInputReachesTheRightProgram(t *testing.T) {
	t.Parallel()
	const bzipped = "BZh91AY&SY\x77\x4b\xb0\x14\x00\x00\x00\x00\x80\x00\x40\x20\x00\x21\x18\x46\x82\xee\x48\xa7\x0a\x12\x0e\xe9\x76\x02\x80"
	loaders := []hooks.Loader{{Pattern: "^DUMP"}}
	for in, want := range map[string]struct{ client, loader string }{
		"": {}, "select": {client: "select"}, "BZh is text": {client: "BZh is text"}, "DUMP x": {loader: "DUMP x"},
		gzipped("select"): {client: "select"}, gzipped("DUMP x"): {loader: "DUMP x"}, gzipped(""): {}, bzipped: {client: "x"},
	} {
		input := Open(strings.NewReader(in), loaders)
		assert.Check(t, (input.Loader(time.Hour) != nil) == (want.loader != ""), "%q", in)
		assert.Check(t, readAll(input.For(nil)) == want.client && readAll(input.For(&loaders[0])) == want.loader, "%q", in)
		assert.Check(t, input.Err(), "%q", in)
		assert.Check(t, readAll(Open(strings.NewReader(in), nil).For(nil)) == in, "a profile without loaders: %q", in)
	}
}

func TestUnreadableInputIsAnError(t *testing.T) {
	t.Parallel()
	whole := gzipped(strings.Repeat("select;\n", 1e5))
	for name, in := range map[string]io.Reader{
		"truncated": strings.NewReader(whole[:len(whole)-20]), "header": strings.NewReader(whole[:4]),
		"zstd": strings.NewReader("\x28\xb5\x2f\xfd...."), "failing": iotest.TimeoutReader(strings.NewReader("select")),
	} {
		input := Open(in, []hooks.Loader{{Pattern: "^DUMP"}})
		sent := readAll(input.For(nil))
		assert.Check(t, input.Err() != nil, name)
		assert.Check(t, errors.As(input.Err(), new(EncodedError)) == (name == "zstd") && (name != "zstd" || sent == ""), name)
	}
}

func TestIdleInputDoesNotDelayTheClientForLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		input := Open(reader, []hooks.Loader{{Pattern: "^DUMP"}})
		assert.Assert(t, input.Loader(time.Second) == nil)
		go func() { _, _ = writer.Write([]byte("DUMP")); _ = writer.Close() }()
		assert.Equal(t, readAll(input.For(nil)), "")
		assert.Equal(t, readAll(input.For(input.Loader(0))), "DUMP")
	})
}

// Like an exec, Cmd.Run waits for its input to end.
func TestDrainEndsWithTheCommand(t *testing.T) {
	t.Parallel()
	idle, open := io.Pipe()
	defer func() { _ = open.Close() }()
	endless := readerFunc(func(p []byte) (int, error) { return len(p), nil })
	for _, in := range []io.Reader{idle, endless} {
		var stderr bytes.Buffer
		d := NewDrain([]string{"sh", "-c", `printf 'a\000b' >&2; exit 3`}, in, &stderr)
		cmd := exec.CommandContext(t.Context(), d.Argv[0], d.Argv[1:]...)
		cmd.Stdin, cmd.Stderr = d.In, d.Err
		_ = cmd.Run()
		assert.Check(t, cmd.ProcessState.ExitCode() == 3 && stderr.String() == "a\x00b", "%q", stderr.String())
	}
}

// containerd can lose the end of an input that has no bytes.
func TestDrainNeverSendsEmptyInput(t *testing.T) {
	t.Parallel()
	for _, input := range []string{"", "\n", "first\n\x00last"} {
		d := NewDrain([]string{"cat"}, strings.NewReader(input), io.Discard)
		var sent bytes.Buffer
		cmd := exec.CommandContext(t.Context(), d.Argv[0], d.Argv[1:]...)
		cmd.Stdin, cmd.Stderr = io.TeeReader(d.In, &sent), d.Err
		received, err := cmd.Output()
		assert.NilError(t, err)
		assert.Equal(t, string(received), input)
		assert.Check(t, sent.Len() > 0, "%q", input)
	}
}

func TestMarkerMaySpanWrites(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	found := 0
	f := &markerFilter{to: &out, marker: []byte("\x00END"), found: func() { found++ }}
	_, err := io.Copy(f, iotest.OneByteReader(strings.NewReader("a\x00EN\x00ENDb")))
	assert.Check(t, err == nil && found == 1 && out.String() == "a\x00ENb", "%q", out.String())
}
