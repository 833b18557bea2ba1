package serve

import (
	"io"
	"sync"
	"testing"
)

// testLog writes to the test's output until the test ends. A cancelled request may still log after that.
type testLog struct {
	mu  sync.Mutex
	out io.Writer // nil after the test has ended
}

func NewTestLog(t *testing.T) *testLog {
	t.Helper()
	l := &testLog{out: t.Output()}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.out = nil
	})
	return l
}

func (l *testLog) Write(text []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.out == nil {
		return len(text), nil
	}
	return l.out.Write(text)
}
