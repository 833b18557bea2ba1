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

// contextWithLogger directs client-go's logs to the connection's logger instead of the global klog.
func (c *connection) contextWithLogger(ctx context.Context) context.Context {
	return klog.NewContext(ctx, c.clientGoLogger())
}

func (c *connection) clientGoLogger() klog.Logger {
	return logr.FromSlogHandler(debugOnlyHandler{c.log.Handler()})
}

// debugOnlyHandler lowers all records to level Debug, because client-go logs errors that it also returns.
type debugOnlyHandler struct{ next slog.Handler }

var _ slog.Handler = debugOnlyHandler{}

// Enabled rejects levels below Debug, at which client-go logs request and response bodies, including tokens.
func (q debugOnlyHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelDebug && q.next.Enabled(ctx, slog.LevelDebug)
}

// Handle checks Enabled itself, because logr does not for errors.
func (q debugOnlyHandler) Handle(ctx context.Context, record slog.Record) error {
	if !q.Enabled(ctx, record.Level) {
		return nil
	}
	record.Level = slog.LevelDebug
	return q.next.Handle(ctx, record)
}

// WithAttrs implements slog.Handler.
func (q debugOnlyHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return debugOnlyHandler{q.next.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (q debugOnlyHandler) WithGroup(name string) slog.Handler {
	return debugOnlyHandler{q.next.WithGroup(name)}
}

// warningHandler logs each distinct API server warning once.
type warningHandler struct {
	log    *slog.Logger
	mu     sync.Mutex
	logged map[string]bool
}

var _ rest.WarningHandlerWithContext = (*warningHandler)(nil)

// HandleWarningHeaderWithContext handles a Warning header. Kubernetes only sends code 299 (KEP-1693).
func (w *warningHandler) HandleWarningHeaderWithContext(ctx context.Context, code int, _, text string) {
	const miscellaneousPersistent = 299
	if code != miscellaneousPersistent || text == "" {
		return
	}
	if collector, ok := ctx.Value(warningCollectorKey{}).(*warningCollector); ok {
		collector.add(text)
		return
	}
	w.mu.Lock()
	first := !w.logged[text]
	w.logged[text] = true
	w.mu.Unlock()
	if first {
		w.log.WarnContext(ctx, text)
	}
}

// warningCollectorKey is the context key of a warningCollector, which receives warnings instead of the log.
type warningCollectorKey struct{}

type warningCollector struct {
	mu    sync.Mutex
	texts []string
}

// withWarningCollector returns a context whose requests report their warnings to the returned collector.
func withWarningCollector(ctx context.Context) (context.Context, *warningCollector) {
	collector := &warningCollector{}
	return context.WithValue(ctx, warningCollectorKey{}, collector), collector
}

func (c *warningCollector) add(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.texts, text) {
		c.texts = append(c.texts, text)
	}
}

func (c *warningCollector) sortedWarnings() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.texts))
}
