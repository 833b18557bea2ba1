package cli

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
)

// output is standard output. It remembers its first failure, so that no command ends as if everything had been printed. A
// reader that has seen enough and went away (EPIPE) does not count as a failure.
type output struct {
	to io.Writer

	mu   sync.Mutex // guards lost
	lost error
}

// Write writes the text, or drops it if nobody reads any more.
func (o *output) Write(text []byte) (int, error) {
	n, err := o.to.Write(text)
	if err == nil {
		return n, nil
	}
	if errors.Is(err, syscall.EPIPE) {
		return len(text), nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lost == nil {
		o.lost = err
	}
	return n, err
}

// incomplete says why some of the output was lost. It returns nil if nothing was.
func (o *output) incomplete() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lost == nil {
		return nil
	}
	return fmt.Errorf("failed to write to standard output: %w", o.lost)
}
