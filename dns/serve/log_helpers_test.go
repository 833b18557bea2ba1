package serve

import (
	"io"
	"sync"
	"testing"
)

// testLogWriter writes to the test's output until the test ends. A cancelled request may still log after that.
type testLogWriter struct {
	mu  sync.Mutex
	out io.Writer // nil after the test has ended
}

func NewTestLogWriter(t *testing.T) *testLogWriter {
	t.Helper()
	l := &testLogWriter{out: t.Output()}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.out = nil
	})
	return l
}

func (l *testLogWriter) Write(text []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.out == nil {
		return len(text), nil
	}
	return l.out.Write(text)
}
