package rfc2136

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	mdns "github.com/miekg/dns"
)

// errLost means that a request was sent and may or may not have been processed.
var errLost = errors.New("no response received")

// session is the connection of one Read or Apply call. It reconnects when needed.
type session struct {
	p    *Publisher
	zone string
	key  Key

	mu   sync.Mutex
	conn *connection
}

func (p *Publisher) session(zone string, key Key) *session {
	return &session{p: p, zone: zone, key: key}
}

func (s *session) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil {
		s.conn.end(errors.New("the DNS session is closed"))
	}
}

func (s *session) connect(ctx context.Context) (*connection, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil {
		select {
		case <-s.conn.ended:
		default:
			return s.conn, nil
		}
	}
	conn, err := s.p.dial(ctx)
	if err != nil {
		return nil, err
	}
	s.conn = newConnection(conn, s.p.cfg.Timeout)
	return s.conn, nil
}

type request struct {
	msg    *mdns.Msg
	chain  *chain
	answer chan []byte
}

// send sends all messages in one write. If the write fails, some may still be processed and answered, so call receiveAndVerify for each.
func (s *session) send(ctx context.Context, msgs []*mdns.Msg) (*connection, []request, error) {
	c, err := s.connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	requests := make([]request, len(msgs))
	var framed []byte
	for i, m := range msgs {
		requests[i].msg = m
		m.Id, requests[i].answer = c.reserve()
		wire, chain, err := sign(m, s.key, s.p.cfg.Now)
		if err != nil {
			c.end(err)
			return nil, nil, fmt.Errorf("cannot encode a DNS message: %w", err)
		}
		requests[i].chain = chain
		framed = frame(framed, wire)
	}
	if err := c.write(framed); err != nil {
		c.end(fmt.Errorf("sending: %w", err))
	}
	return c, requests, nil
}

// receive returns a request's verified reply. Transport errors wrap errNoResponse; invalid replies do not.
func (s *session) receive(ctx context.Context, c *connection, r request) (*mdns.Msg, error) {
	wire, err := c.wait(ctx, r.answer)
	if err != nil {
		return nil, fmt.Errorf("%w: DNS server %s: %w", errLost, s.p.cfg.Server, err)
	}
	reply := new(mdns.Msg)
	if err := reply.Unpack(wire); err != nil {
		return nil, fmt.Errorf("DNS server %s: malformed response: %w", s.p.cfg.Server, err)
	}
	if !reply.Response || reply.Opcode != r.msg.Opcode {
		return nil, fmt.Errorf("DNS server %s: the received message is not a response to this request", s.p.cfg.Server)
	}
	if _, err = r.chain.verify(wire, reply); err != nil && (!errors.Is(err, errUnsigned) || !believedUnsigned(reply.Rcode)) {
		return nil, s.p.placed(err)
	}
	return reply, nil
}

// exchange sends one message and returns its reply.
func (s *session) exchange(ctx context.Context, m *mdns.Msg) (*mdns.Msg, error) {
	c, requests, err := s.send(ctx, []*mdns.Msg{m})
	if err != nil {
		return nil, err
	}
	return s.receive(ctx, c, requests[0])
}

// believedUnsigned reports whether servers send this rcode unsigned when they fail before accepting the signature (RFC 8945 §5.2, RFC
// 2136 §3.1). All of these are failures, so trusting them is safe.
func believedUnsigned(rcode int) bool {
	switch rcode {
	case mdns.RcodeFormatError, mdns.RcodeServerFailure, mdns.RcodeNotImplemented, mdns.RcodeRefused, mdns.RcodeNotAuth:
		return true
	}
	return false
}

func (s *session) rcodeError(verb string, rcode int, unsigned bool) error {
	return &RcodeError{Server: s.p.cfg.Server, Zone: s.zone, Verb: verb, Key: keyText(s.key), Rcode: rcode, Unsigned: unsigned}
}

// isUnsigned reports whether a signed request got an unsigned reply.
func (s *session) isUnsigned(reply *mdns.Msg) bool { return !s.key.IsZero() && reply.IsTsig() == nil }

func keyText(key Key) string {
	if key.IsZero() {
		return "no key"
	}
	return "key " + key.Name
}

const atOnce = 256

// ask sends non-recursive queries (RFC 1035 §4.1.1) and returns the replies in order. It retries transient failures.
func (s *session) ask(ctx context.Context, questions []mdns.Question) ([]*mdns.Msg, error) {
	replies := make([]*mdns.Msg, 0, len(questions))
	for some := range slices.Chunk(questions, atOnce) {
		answers, err := s.askAgain(ctx, some)
		if err != nil {
			return nil, err
		}
		replies = append(replies, answers...)
	}
	return replies, nil
}

// askAgain counts only attempts without progress, because a server may close each connection after a number of queries (RFC 7766 §6.2.4).
func (s *session) askAgain(ctx context.Context, questions []mdns.Question) ([]*mdns.Msg, error) {
	replies := make([]*mdns.Msg, len(questions))
	for attempt := 1; ; attempt++ {
		answered, err := s.askOnce(ctx, questions, replies)
		switch {
		case err == nil:
			return replies, nil
		case ctx.Err() != nil || !passing(err):
			return nil, err
		case answered > 0 && errors.Is(err, errLost):
			attempt = 0
			continue
		case attempt >= s.p.cfg.Attempts:
			return nil, err
		}
		s.p.cfg.Log.WarnContext(ctx, "DNS server did not respond to queries; retrying", "server", s.p.cfg.Server, "attempt",
			attempt, "err", err)
		if err := s.p.pause(ctx, attempt); err != nil {
			return nil, err
		}
	}
}

func passing(err error) bool {
	if rcode, ok := errors.AsType[*RcodeError](err); ok {
		return rcode.Rcode == mdns.RcodeServerFailure
	}
	_, unsent := errors.AsType[*dialError](err)
	return unsent || errors.Is(err, errLost)
}

// askOnce sends the questions that have no reply yet. It returns how many were answered, and why the others were not.
func (s *session) askOnce(ctx context.Context, questions []mdns.Question, replies []*mdns.Msg) (answered int, err error) {
	var open []int
	var msgs []*mdns.Msg
	for i, q := range questions {
		if replies[i] == nil {
			open = append(open, i)
			msgs = append(msgs, &mdns.Msg{MsgHdr: mdns.MsgHdr{CheckingDisabled: true}, Question: []mdns.Question{q}})
		}
	}
	c, requests, err := s.send(ctx, msgs)
	if err != nil {
		return 0, err
	}
	for n, i := range open {
		reply, failure := s.receive(ctx, c, requests[n])
		if failure == nil {
			failure = s.checkAnswer(reply, questions[i])
		}
		switch {
		case failure == nil:
			replies[i] = reply
			answered++
		case !passing(failure):
			c.end(failure) // the remaining responses have no receiver
			return answered, failure
		case err == nil:
			err = failure
		}
	}
	return answered, err
}

// isRefusedAny detects a server that refuses ANY queries (RFC 8482), which implies nothing about the name.
func isRefusedAny(reply *mdns.Msg, q mdns.Question) bool {
	return q.Qtype == mdns.TypeANY && (reply.Rcode == mdns.RcodeRefused || reply.Rcode == mdns.RcodeNotImplemented)
}

// checkAnswer accepts NOERROR or NXDOMAIN for the same question, and a refused ANY query.
func (s *session) checkAnswer(reply *mdns.Msg, q mdns.Question) error {
	if isRefusedAny(reply, q) {
		return nil
	}
	if reply.Rcode != mdns.RcodeSuccess && reply.Rcode != mdns.RcodeNameError {
		return s.rcodeError("query", reply.Rcode, s.isUnsigned(reply))
	}
	if len(reply.Question) != 1 || !sameName(reply.Question[0].Name, q.Name) || reply.Question[0].Qtype != q.Qtype {
		return fmt.Errorf("DNS server %s: the response is for a different query", s.p.cfg.Server)
	}
	if reply.Truncated {
		return fmt.Errorf("DNS server %s: the TCP response for %s is truncated", s.p.cfg.Server, q.Name)
	}
	return nil
}
