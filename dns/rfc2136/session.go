package rfc2136

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	mdns "github.com/miekg/dns"
)

// errNoResponse means that a request was sent and may or may not have been processed.
var errNoResponse = errors.New("no response received")

// serverSession is the connection of one Read or Apply call. It reconnects when needed.
type serverSession struct {
	publisher *Publisher
	zone      string
	key       Key

	mu   sync.Mutex
	conn *pipelinedConn
}

func (p *Publisher) newSession(zone string, key Key) *serverSession {
	return &serverSession{publisher: p, zone: zone, key: key}
}

func (s *serverSession) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil {
		s.conn.closeWithError(errors.New("the DNS session is closed"))
	}
}

func (s *serverSession) ensureConnected(ctx context.Context) (*pipelinedConn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil {
		select {
		case <-s.conn.closed:
		default:
			return s.conn, nil
		}
	}
	conn, err := s.publisher.dial(ctx)
	if err != nil {
		return nil, err
	}
	s.conn = newPipelinedConn(conn, s.publisher.cfg.Timeout)
	return s.conn, nil
}

type pendingRequest struct {
	msg      *mdns.Msg
	verifier *tsigVerifier
	answer   chan []byte
}

// signAndSend sends all messages in one write. If the write fails, some may still be processed and answered, so call receiveAndVerify for
// each.
func (s *serverSession) signAndSend(ctx context.Context, msgs []*mdns.Msg) (*pipelinedConn, []pendingRequest, error) {
	c, err := s.ensureConnected(ctx)
	if err != nil {
		return nil, nil, err
	}
	requests := make([]pendingRequest, len(msgs))
	var framed []byte
	for i, m := range msgs {
		requests[i].msg = m
		m.Id, requests[i].answer = c.reserveMessageID()
		wire, verifier, err := packAndSign(m, s.key, s.publisher.cfg.Now)
		if err != nil {
			c.closeWithError(err)
			return nil, nil, fmt.Errorf("cannot encode a DNS message: %w", err)
		}
		requests[i].verifier = verifier
		framed = appendTCPFrame(framed, wire)
	}
	if err := c.writeFrames(framed); err != nil {
		c.closeWithError(fmt.Errorf("sending: %w", err))
	}
	return c, requests, nil
}

// receiveAndVerify returns a request's verified reply. Transport errors wrap errNoResponse; invalid replies do not.
func (s *serverSession) receiveAndVerify(ctx context.Context, c *pipelinedConn, r pendingRequest) (*mdns.Msg, error) {
	wire, err := c.awaitResponse(ctx, r.answer)
	if err != nil {
		return nil, fmt.Errorf("%w: DNS server %s: %w", errNoResponse, s.publisher.cfg.Server, err)
	}
	reply := new(mdns.Msg)
	if err := reply.Unpack(wire); err != nil {
		return nil, fmt.Errorf("DNS server %s: malformed response: %w", s.publisher.cfg.Server, err)
	}
	if !reply.Response || reply.Opcode != r.msg.Opcode {
		return nil, fmt.Errorf("DNS server %s: the received message is not a response to this request", s.publisher.cfg.Server)
	}
	if _, err = r.verifier.verifyMessage(wire, reply); err != nil && (!errors.Is(err, errUnsigned) ||
		!isAllowedUnsignedRcode(reply.Rcode)) {
		return nil, s.publisher.withServerAddress(err)
	}
	return reply, nil
}

// exchange sends one message and returns its reply.
func (s *serverSession) exchange(ctx context.Context, m *mdns.Msg) (*mdns.Msg, error) {
	c, requests, err := s.signAndSend(ctx, []*mdns.Msg{m})
	if err != nil {
		return nil, err
	}
	return s.receiveAndVerify(ctx, c, requests[0])
}

// isAllowedUnsignedRcode reports whether servers send this rcode unsigned when they fail before accepting the signature (RFC 8945 §5.2, RFC
// 2136 §3.1). All of these are failures, so trusting them is safe.
func isAllowedUnsignedRcode(rcode int) bool {
	switch rcode {
	case mdns.RcodeFormatError, mdns.RcodeServerFailure, mdns.RcodeNotImplemented, mdns.RcodeRefused, mdns.RcodeNotAuth:
		return true
	}
	return false
}

func (s *serverSession) newRcodeError(verb string, rcode int, unsigned bool) error {
	return &RcodeError{Server: s.publisher.cfg.Server, Zone: s.zone, Verb: verb, Key: describeKey(s.key), Rcode: rcode, Unsigned: unsigned}
}

// isUnsigned reports whether a signed request got an unsigned reply.
func (s *serverSession) isUnsigned(reply *mdns.Msg) bool {
	return !s.key.IsZero() && reply.IsTsig() == nil
}

func describeKey(key Key) string {
	if key.IsZero() {
		return "no key"
	}
	return "key " + key.Name
}

const queryBatchSize = 256

// queryAll sends non-recursive queries (RFC 1035 §4.1.1) and returns the replies in order. It retries transient failures.
func (s *serverSession) queryAll(ctx context.Context, questions []mdns.Question) ([]*mdns.Msg, error) {
	replies := make([]*mdns.Msg, 0, len(questions))
	for batch := range slices.Chunk(questions, queryBatchSize) {
		answers, err := s.queryWithRetries(ctx, batch)
		if err != nil {
			return nil, err
		}
		replies = append(replies, answers...)
	}
	return replies, nil
}

// queryWithRetries counts only attempts without progress, because a server may close each connection after a number of queries (RFC 7766
// §6.2.4).
func (s *serverSession) queryWithRetries(ctx context.Context, questions []mdns.Question) ([]*mdns.Msg, error) {
	replies := make([]*mdns.Msg, len(questions))
	for attempt := 1; ; attempt++ {
		answered, err := s.queryUnanswered(ctx, questions, replies)
		switch {
		case err == nil:
			return replies, nil
		case ctx.Err() != nil || !isTransientError(err):
			return nil, err
		case answered > 0 && errors.Is(err, errNoResponse):
			attempt = 0
			continue
		case attempt >= s.publisher.cfg.Attempts:
			return nil, err
		}
		s.publisher.cfg.Log.WarnContext(ctx, "DNS server did not respond to queries; retrying", "server", s.publisher.cfg.Server, "attempt",
			attempt, "err", err)
		if err := s.publisher.waitForBackoff(ctx, attempt); err != nil {
			return nil, err
		}
	}
}

func isTransientError(err error) bool {
	if rcode, ok := errors.AsType[*RcodeError](err); ok {
		return rcode.Rcode == mdns.RcodeServerFailure
	}
	_, unsent := errors.AsType[*dialError](err)
	return unsent || errors.Is(err, errNoResponse)
}

// queryUnanswered sends the questions that have no reply yet. It returns how many were answered, and why the others were not.
func (s *serverSession) queryUnanswered(ctx context.Context, questions []mdns.Question, replies []*mdns.Msg) (answered int, err error) {
	var unanswered []int
	var msgs []*mdns.Msg
	for i, q := range questions {
		if replies[i] == nil {
			unanswered = append(unanswered, i)
			msgs = append(msgs, &mdns.Msg{MsgHdr: mdns.MsgHdr{CheckingDisabled: true}, Question: []mdns.Question{q}})
		}
	}
	c, requests, err := s.signAndSend(ctx, msgs)
	if err != nil {
		return 0, err
	}
	for n, i := range unanswered {
		reply, failure := s.receiveAndVerify(ctx, c, requests[n])
		if failure == nil {
			failure = s.checkAnswer(reply, questions[i])
		}
		switch {
		case failure == nil:
			replies[i] = reply
			answered++
		case !isTransientError(failure):
			c.closeWithError(failure) // the remaining responses have no receiver
			return answered, failure
		case err == nil:
			err = failure
		}
	}
	return answered, err
}

// isRefusedANYQuery detects a server that refuses ANY queries (RFC 8482), which implies nothing about the name.
func isRefusedANYQuery(reply *mdns.Msg, q mdns.Question) bool {
	return q.Qtype == mdns.TypeANY && (reply.Rcode == mdns.RcodeRefused || reply.Rcode == mdns.RcodeNotImplemented)
}

// checkAnswer accepts NOERROR or NXDOMAIN for the same question, and a refused ANY query.
func (s *serverSession) checkAnswer(reply *mdns.Msg, q mdns.Question) error {
	if isRefusedANYQuery(reply, q) {
		return nil
	}
	if reply.Rcode != mdns.RcodeSuccess && reply.Rcode != mdns.RcodeNameError {
		return s.newRcodeError("query", reply.Rcode, s.isUnsigned(reply))
	}
	if len(reply.Question) != 1 || !sameName(reply.Question[0].Name, q.Name) || reply.Question[0].Qtype != q.Qtype {
		return fmt.Errorf("DNS server %s: the response is for a different query", s.publisher.cfg.Server)
	}
	if reply.Truncated {
		return fmt.Errorf("DNS server %s: the TCP response for %s is truncated", s.publisher.cfg.Server, q.Name)
	}
	return nil
}
