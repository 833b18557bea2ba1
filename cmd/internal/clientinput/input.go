// Package clientinput passes standard input to a database client in a pod, and recognises dumps.
package clientinput

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/profiles"
)

// ErrNotText means that the input is neither text nor in the format of a loader.
var ErrNotText = errors.New("the input is neither text nor a known kind of dump")

// Input is standard input, decompressed.
type Input struct {
	detected chan struct{}
	reader   io.Reader
	loader   *profiles.Loader
	failure  atomic.Pointer[error]
}

// Open starts to detect the input's format. Without loaders, the input is passed on as it is.
func Open(in io.Reader, loaders []profiles.Loader) *Input {
	input := &Input{detected: make(chan struct{}), reader: in}
	if len(loaders) == 0 {
		close(input.detected)
		return input
	}
	go func() {
		defer close(input.detected)
		if err := input.detect(loaders); err != nil && !errors.Is(err, io.EOF) {
			input.failure.Store(&err)
		}
	}()
	return input
}

func (i *Input) detect(loaders []profiles.Loader) error {
	head, err := i.peek()
	switch {
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		unpacked, err := gzip.NewReader(i.reader)
		if err != nil {
			return err
		}
		i.reader = unpacked
	case bzip2Pattern.Match(head):
		i.reader = bzip2.NewReader(i.reader)
	}
	if err == nil {
		head, err = i.peek()
	}
	for at, loader := range loaders {
		if regexp.MustCompile(loader.Pattern).Match(head) {
			i.loader = &loaders[at]
			return err
		}
	}
	if slices.ContainsFunc(head[:min(len(head), signatureSize)], isNeverInText) {
		return ErrNotText
	}
	return err
}

// Only the first bytes are checked, because a script may contain data in any encoding.
const signatureSize = 4

// isNeverInText matches control characters other than white space, and the bytes that UTF-8 does not use.
func isNeverInText(b byte) bool { return b < '\t' || b > '\r' && b < ' ' || b >= 0xf8 }

var bzip2Pattern = regexp.MustCompile(`^BZh[1-9]1AY&SY`)

// peek waits for one byte only, because a program that talks to the client may send no more before it has a response.
func (i *Input) peek() ([]byte, error) {
	buffered := bufio.NewReader(i.reader)
	i.reader = buffered
	if _, err := buffered.Peek(1); err != nil {
		return nil, err
	}
	return buffered.Peek(buffered.Buffered())
}

// HasArrived reports whether the input's format is known.
func (i *Input) HasArrived() bool {
	select {
	case <-i.detected:
		return true
	default:
		return false
	}
}

// Loader returns the loader for the input. It returns nil if the client reads it, or if no input has arrived within the timeout.
func (i *Input) Loader(timeout time.Duration) *profiles.Loader {
	if i.HasArrived() {
		return i.loader
	}
	select {
	case <-i.detected:
		return i.loader
	case <-time.After(timeout):
		return nil
	}
}

// Err returns why the input could not be read to its end, so far. The stream to a pod reports such an error as the end of the input.
func (i *Input) Err() error {
	if err := i.failure.Load(); err != nil {
		return fmt.Errorf("cannot read standard input: %w", *err)
	}
	return nil
}

// For returns the input of a loader, or of the client if loader is nil. It is empty if the input is for another program.
func (i *Input) For(loader *profiles.Loader) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		<-i.detected
		if i.loader != loader || i.Err() != nil {
			return 0, io.EOF
		}
		n, err := i.reader.Read(p)
		if err != nil && !errors.Is(err, io.EOF) {
			i.failure.Store(new(err))
			err = io.EOF
		}
		return n, err
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
