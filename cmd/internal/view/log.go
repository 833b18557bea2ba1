package view

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/regions"
)

// Notes is a slog handler for interactive use, which prints each record as one short note. It shows only the root cause of an error.
type Notes struct {
	out   *notesOut
	style Style
	level slog.Level
	attrs []slog.Attr
}

type notesOut struct {
	mu sync.Mutex
	to io.Writer
}

var _ slog.Handler = Notes{}

// NewNotes returns a handler for records at or above the given level.
func NewNotes(out io.Writer, style Style, level slog.Level) Notes {
	return Notes{out: &notesOut{to: out}, style: style, level: level}
}

// Enabled reports whether records of that level are shown.
func (n Notes) Enabled(_ context.Context, level slog.Level) bool { return level >= n.level }

// WithAttrs adds attributes to all records.
func (n Notes) WithAttrs(attrs []slog.Attr) slog.Handler {
	n.attrs = slices.Concat(n.attrs, attrs)
	return n
}

// WithGroup ignores the group.
func (n Notes) WithGroup(string) slog.Handler { return n }

// Handle prints a record.
func (n Notes) Handle(_ context.Context, r slog.Record) error {
	about, more := "", []string(nil)
	add := func(a slog.Attr) bool {
		cause, failed := a.Value.Resolve().Any().(error)
		switch {
		case failed:
			more = append(more, lastCause(cause))
		case a.Key == "cluster":
			about = regions.InLine(a.Value.String()) + ": "
		case a.Value.String() != "":
			more = append(more, a.Key+" "+regions.InLine(a.Value.String()))
		}
		return true
	}
	if at := slices.IndexFunc(n.attrs, func(a slog.Attr) bool { return a.Key == "cluster" }); at >= 0 {
		add(n.attrs[at]) // other shared attributes are only useful in structured logs
	}
	r.Attrs(add)
	text := about + regions.OneLine(r.Message)
	if len(more) > 0 {
		text += " (" + strings.Join(more, ", ") + ")"
	}
	n.out.mu.Lock()
	defer n.out.mu.Unlock()
	n.style.note(n.out.to, text)
	return nil
}

func lastCause(err error) string {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return regions.InLine(err.Error())
}
