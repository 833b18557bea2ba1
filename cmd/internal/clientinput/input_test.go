package clientinput

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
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
	loaders := []profiles.Loader{{Pattern: "^DUMP"}}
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
		input := Open(in, []profiles.Loader{{Pattern: "^DUMP"}})
		sent := readAll(input.For(nil))
		assert.Check(t, input.Err() != nil, name)
		assert.Check(t, errors.Is(input.Err(), ErrNotText) == (name == "zstd") && (name != "zstd" || sent == ""), name)
	}
}

func TestIdleInputDoesNotDelayTheClientForLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		input := Open(reader, []profiles.Loader{{Pattern: "^DUMP"}})
		assert.Assert(t, input.Loader(time.Second) == nil)
		go func() { _, _ = writer.Write([]byte("DUMP")); _ = writer.Close() }()
		assert.Equal(t, readAll(input.For(nil)), "")
		assert.Equal(t, readAll(input.For(input.Loader(0))), "DUMP")
	})
}
