package kube

import (
	"context"
	"errors"
	"net/http/httptrace"
	"sync"
)

// singleflightDialer holds back concurrent requests to a cluster until the first one has been sent. Otherwise net/http would dial once per
// request before it learns that one HTTP/2 connection can carry them all. If the first request fails to connect, the waiting requests
// share its error, so an unreachable cluster costs only one timeout.
type singleflightDialer struct {
	mu        sync.Mutex
	connected bool
	first     *firstRequest // the request that is connecting, if any
}

// firstRequest is the request that establishes the connection. err is set before done is closed.
type firstRequest struct {
	done chan struct{}
	err  error
}

// runRequest calls do once the request may be sent, and passes its error through classify.
func (g *singleflightDialer) runRequest(ctx context.Context, do func(context.Context) error, classify func(error) error) error {
	for {
		own, other := g.becomeFirstOrWait()
		switch {
		case own != nil:
			return g.finishFirstRequest(own, classify(do(g.releaseWaitersOnceSent(ctx, own))))
		case other == nil:
			return classify(do(ctx))
		}
		select {
		case <-other.done:
			if other.err != nil {
				return other.err
			}
		case <-ctx.Done():
			return classify(ctx.Err())
		}
	}
}

// becomeFirstOrWait returns a new first request for the caller, or the one to wait for. Both are nil once connected.
func (g *singleflightDialer) becomeFirstOrWait() (own, other *firstRequest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.connected:
		return nil, nil
	case g.first != nil:
		return nil, g.first
	}
	g.first = &firstRequest{done: make(chan struct{})}
	return g.first, nil
}

func (g *singleflightDialer) releaseWaitersOnceSent(ctx context.Context, own *firstRequest) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(sent httptrace.WroteRequestInfo) {
		g.mu.Lock()
		defer g.mu.Unlock()
		if sent.Err == nil && g.first == own {
			g.connected = true
			g.releaseWaiters(own)
		}
	}})
}

func (g *singleflightDialer) releaseWaiters(own *firstRequest) {
	g.first = nil
	close(own.done)
}

// finishFirstRequest releases the waiting requests, unless that has already happened, and shares connection and authentication errors
// with them.
func (g *singleflightDialer) finishFirstRequest(own *firstRequest, err error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.first != own {
		return err
	}
	var unreachable *Unreachable
	var forbidden *Forbidden
	switch {
	case err == nil || httpStatusCode(err) != 0:
		g.connected = true
	case errors.As(err, &unreachable) || errors.As(err, &forbidden):
		own.err = err
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
		// The caller's context expired, which says nothing about the cluster. The next request becomes the first.
	default:
		g.connected = true
	}
	g.releaseWaiters(own)
	return err
}
