package kube

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
)

// logged directs client-go's logs to the connection's logger instead of the global klog.
func (c *connection) logged(ctx context.Context) context.Context {
	return klog.NewContext(ctx, c.logger())
}

func (c *connection) logger() klog.Logger { return logr.FromSlogHandler(quiet{c.log.Handler()}) }

// quiet lowers all records to level Debug, because client-go logs errors that it also returns.
type quiet struct{ next slog.Handler }

var _ slog.Handler = quiet{}

// Enabled rejects levels below Debug, at which client-go logs request and response bodies, including tokens.
func (q quiet) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelDebug && q.next.Enabled(ctx, slog.LevelDebug)
}

// Handle checks Enabled itself, because logr does not for errors.
func (q quiet) Handle(ctx context.Context, record slog.Record) error {
	if !q.Enabled(ctx, record.Level) {
		return nil
	}
	record.Level = slog.LevelDebug
	return q.next.Handle(ctx, record)
}

// WithAttrs implements slog.Handler.
func (q quiet) WithAttrs(attrs []slog.Attr) slog.Handler { return quiet{q.next.WithAttrs(attrs)} }

// WithGroup implements slog.Handler.
func (q quiet) WithGroup(name string) slog.Handler { return quiet{q.next.WithGroup(name)} }

// warnings logs each distinct API server warning once.
type warnings struct {
	log  *slog.Logger
	mu   sync.Mutex
	said map[string]bool
}

var _ rest.WarningHandlerWithContext = (*warnings)(nil)

// HandleWarningHeaderWithContext handles a Warning header. Kubernetes only sends code 299 (KEP-1693).
func (w *warnings) HandleWarningHeaderWithContext(ctx context.Context, code int, _, text string) {
	const miscellaneousPersistent = 299
	if code != miscellaneousPersistent || text == "" {
		return
	}
	if said, ok := ctx.Value(warned{}).(*collected); ok {
		said.add(text)
		return
	}
	w.mu.Lock()
	first := !w.said[text]
	w.said[text] = true
	w.mu.Unlock()
	if first {
		w.log.WarnContext(ctx, text)
	}
}

// warned is the context key of a warningCollector, which receives warnings instead of the log.
type warned struct{}

type collected struct {
	mu    sync.Mutex
	texts []string
}

// collecting returns a context whose requests report their warnings to the returned collector.
func collecting(ctx context.Context) (context.Context, *collected) {
	said := &collected{}
	return context.WithValue(ctx, warned{}, said), said
}

func (c *collected) add(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.texts, text) {
		c.texts = append(c.texts, text)
	}
}

func (c *collected) sorted() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.texts))
}
