package clientinput

import (
	"bytes"
	"crypto/rand"
	"io"
	"strings"
)

// Drain keeps an exec from hanging once its process has exited with input unread: that input blocks the connection, so the exit code never
// arrives. A shell therefore reports the exit on standard error and discards the input, which Drain then ends.
//
// The input starts with an empty line, which the shell consumes. If an input ends before its first byte, containerd can close its FIFO
// before the shim has opened it, and the process never reads the end.
type Drain struct {
	// In and Err replace the command's streams.
	In  io.Reader
	Err io.Writer
	// Argv replaces the command.
	Argv []string

	input *io.PipeWriter
}

// NewDrain wraps a command. Call Close when it has exited.
func NewDrain(argv []string, in io.Reader, stderr io.Writer) *Drain {
	const script = `read -r _; "$@"; code=$?; printf '\000%s' "$0" >&2; cat > /dev/null; exit $code`
	marker := rand.Text()
	reader, writer := io.Pipe()
	go func() {
		_, _ = io.Copy(writer, io.MultiReader(strings.NewReader("\n"), in)) // Input.Err has any error of the reader
		_ = writer.Close()
	}()
	d := &Drain{In: reader, Argv: append([]string{"sh", "-c", script, marker}, argv...), input: writer}
	d.Err = &markerFilter{to: stderr, marker: []byte("\x00" + marker), found: d.Close}
	return d
}

// Close ends the input.
func (d *Drain) Close() { _ = d.input.Close() }

// markerFilter removes a marker from a stream, in which it may span several writes.
type markerFilter struct {
	to           io.Writer
	marker, held []byte
	found        func()
}

func (f *markerFilter) Write(p []byte) (int, error) {
	text := append(f.held, p...) //nolint:gocritic // held is replaced below
	before, after, isFound := bytes.Cut(text, f.marker)
	if f.held = nil; isFound {
		f.found()
		text = append(before, after...) //nolint:gocritic // both are parts of text
	} else if at := bytes.LastIndexByte(text, 0); at >= 0 && bytes.HasPrefix(f.marker, text[at:]) {
		text, f.held = text[:at], bytes.Clone(text[at:])
	}
	if _, err := f.to.Write(text); err != nil {
		return 0, err
	}
	return len(p), nil
}
