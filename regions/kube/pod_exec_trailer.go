package kube

import (
	"bytes"
	"crypto/rand"
	"io"
	"strings"
)

// trailedCommand runs a command in a shell, which appends a marker and the exit code to standard output. The trailer has two uses:
//
//   - It proves that the command has ended, where the connection cannot.
//   - A process that exits with input unread blocks the connection, so that its status never arrives. The shell discards that input, and
//     the trailer ends it.
//
// The input starts with an empty line, which the shell consumes. If an input ends before its first byte, containerd can close its FIFO
// before the shim has opened it, and the process never reads the end.
type trailedCommand struct {
	argv    []string
	streams Streams
	output  *trailerFilter
	// endInput must be called when the command has exited.
	endInput func()
}

func withTrailer(argv []string, s Streams) trailedCommand {
	const script = `read -r _; "$@"; code=$?; printf '\000%s%s\n' "$0" $code; cat > /dev/null; exit $code`
	marker := rand.Text()
	reader, writer := io.Pipe()
	endInput := func() { _ = writer.Close() }
	go func() {
		// Until the empty line has been read, the input is untouched, so that another protocol can still send it.
		_, _ = io.Copy(writer, io.MultiReader(strings.NewReader("\n"), s.In)) // the caller checks its own reader for errors
		endInput()
	}()
	output := &trailerFilter{to: s.Out, marker: []byte("\x00" + marker), onMarker: endInput}
	argv = append([]string{"sh", "-c", script, marker}, argv...)
	return trailedCommand{argv, Streams{In: reader, Out: output, Err: s.Err}, output, endInput}
}

// hasSucceeded may be called once the stream has ended.
func (c trailedCommand) hasSucceeded() bool { return bytes.HasPrefix(c.output.held, []byte("0\n")) }

// trailerFilter passes a stream on up to a marker, which may span several writes.
type trailerFilter struct {
	to       io.Writer
	marker   []byte
	onMarker func()

	isFound bool
	// held is the text that may begin the marker, and later the text that follows it.
	held []byte
}

func (f *trailerFilter) Write(p []byte) (int, error) {
	text := append(f.held, p...) //nolint:gocritic // held is replaced below
	if f.isFound {
		f.held = text
		return len(p), nil
	}
	text, f.held, f.isFound = bytes.Cut(text, f.marker)
	if f.isFound {
		f.onMarker()
	} else if at := bytes.LastIndexByte(text, 0); at >= 0 && bytes.HasPrefix(f.marker, text[at:]) {
		text, f.held = text[:at], bytes.Clone(text[at:])
	}
	if _, err := f.to.Write(text); err != nil {
		return 0, err
	}
	return len(p), nil
}
