package view

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/texts"
)

// CompactLogHandler is a slog handler for interactive use, which prints each record as one short note. It shows only the root cause of an
// error.
type CompactLogHandler struct {
	out   *lockedWriter
	style Style
	level slog.Level
	attrs []slog.Attr
}

type lockedWriter struct {
	mu sync.Mutex
	to io.Writer
}

var _ slog.Handler = CompactLogHandler{}

// NewCompactLogHandler returns a handler for records at or above the given level.
func NewCompactLogHandler(out io.Writer, style Style, level slog.Level) CompactLogHandler {
	return CompactLogHandler{out: &lockedWriter{to: out}, style: style, level: level}
}

// Enabled reports whether records of that level are shown.
func (n CompactLogHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= n.level }

// WithAttrs adds attributes to all records.
func (n CompactLogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	n.attrs = slices.Concat(n.attrs, attrs)
	return n
}

// WithGroup ignores the group.
func (n CompactLogHandler) WithGroup(string) slog.Handler { return n }

// Handle prints a record.
func (n CompactLogHandler) Handle(_ context.Context, r slog.Record) error {
	prefix, details := "", []string(nil)
	add := func(a slog.Attr) bool {
		cause, failed := a.Value.Resolve().Any().(error)
		switch {
		case failed:
			details = append(details, rootCauseText(cause))
		case a.Key == "cluster":
			prefix = texts.SafeValue(a.Value.String()) + ": "
		case a.Value.String() != "":
			details = append(details, a.Key+" "+texts.SafeValue(a.Value.String()))
		}
		return true
	}
	if at := slices.IndexFunc(n.attrs, func(a slog.Attr) bool { return a.Key == "cluster" }); at >= 0 {
		add(n.attrs[at]) // other shared attributes are only useful in structured logs
	}
	r.Attrs(add)
	text := prefix + texts.SafeLine(r.Message)
	if len(details) > 0 {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	n.out.mu.Lock()
	defer n.out.mu.Unlock()
	n.style.writeNote(n.out.to, text)
	return nil
}

func rootCauseText(err error) string {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return texts.SafeValue(err.Error())
}
