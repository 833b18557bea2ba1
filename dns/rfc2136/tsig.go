package rfc2136

import (
	"bytes"
	"crypto/hmac"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	mdns "github.com/miekg/dns"
)

// tsigFudgeSeconds is the allowed clock skew (RFC 8945 §10 recommends 300).
const tsigFudgeSeconds = 300

// maxUnsignedMessages limits consecutive unsigned messages in a transfer (RFC 8945 §5.3.1).
const maxUnsignedMessages = 99

// Errors for replies that cannot be authenticated.
var (
	errUnsigned = errors.New("the response has no TSIG signature and cannot be authenticated")
	errBadMAC   = errors.New("the response has an invalid TSIG signature: the server has a different secret for this key, or the " +
		"traffic was tampered with")
)

// packAndSign packs a request, signs it if there is a key, and returns the verifier for its reply.
func packAndSign(m *mdns.Msg, key Key, now func() time.Time) ([]byte, *tsigVerifier, error) {
	m.Compress = true
	c := &tsigVerifier{key: key, now: now}
	if key.IsZero() {
		wire, err := m.Pack()
		return wire, c, err
	}
	m.SetTsig(key.Name, key.Algorithm+".", tsigFudgeSeconds, now().Unix())
	wire, mac, err := mdns.TsigGenerateWithProvider(m, c, "", false)
	c.mac = mac
	return wire, c, err
}

func maxTSIGSize(key Key) int {
	if key.IsZero() {
		return 0
	}
	return len(key.Name) + 1 + 10 + len(key.Algorithm) + 2 + 16 + key.newMAC().Size()
}

// tsigVerifier verifies the messages of one reply in order (RFC 8945 §5.3, §5.3.1). The library alone rejects unsigned messages within a
// transfer and cannot use our clock.
type tsigVerifier struct {
	key           Key
	now           func() time.Time
	mac           string // hex MAC of the request, then of the last signed message
	verifiedFirst bool
	unsigned      [][]byte
}

var _ mdns.TsigProvider = (*tsigVerifier)(nil)

// Generate computes a message's MAC.
func (c *tsigVerifier) Generate(msg []byte, _ *mdns.TSIG) ([]byte, error) {
	mac := c.key.newMAC()
	mac.Write(msg)
	return mac.Sum(nil), nil
}

// verifyMessage verifies the next message without modifying it, and reports whether it was signed. An unsigned message cannot be trusted
// until a signed one follows. The error is a *TSIGError, errUnsigned or errBadMAC.
func (c *tsigVerifier) verifyMessage(wire []byte, m *mdns.Msg) (bool, error) {
	sig := m.IsTsig()
	switch {
	case c.key.IsZero():
		return true, nil
	case sig == nil && (!c.verifiedFirst || len(c.unsigned) >= maxUnsignedMessages):
		return false, errUnsigned
	case sig == nil:
		c.unsigned = append(c.unsigned, wire)
		return false, nil
	case sig.Error != mdns.RcodeSuccess:
		return false, c.rejectionError(sig)
	case m.Rcode == mdns.RcodeNotAuth:
		return true, nil // the library cannot verify NOTAUTH, which is also accepted unsigned
	}
	err := mdns.TsigVerifyWithProvider(bytes.Clone(wire), c, c.mac, c.verifiedFirst)
	if err != nil && !errors.Is(err, mdns.ErrTime) { // ErrTime uses the system clock; Verify has checked ours
		return false, err
	}
	c.verifiedFirst, c.unsigned = true, nil
	return true, nil
}

// Verify checks a message's MAC. The library passes the previous MAC with its length, the message and the TSIG variables. Unsigned
// messages since that MAC are inserted after it.
func (c *tsigVerifier) Verify(signed []byte, sig *mdns.TSIG) error {
	if !sameName(sig.Hdr.Name, c.key.Name) || !sameName(sig.Algorithm, c.key.Algorithm) {
		return fmt.Errorf("the response is signed with key %s (%s), expected %s", sig.Hdr.Name, sig.Algorithm, c.key)
	}
	before := 2 + len(c.mac)/2
	want, err := c.Generate(slices.Concat(signed[:before], slices.Concat(c.unsigned...), signed[before:]), sig)
	got, malformed := hex.DecodeString(sig.MAC)
	switch {
	case errors.Join(err, malformed) != nil:
		return errBadMAC
	case len(got) < len(want):
		return &TSIGError{Key: c.key.Name, Code: mdns.RcodeBadTrunc}
	case !hmac.Equal(got, want):
		return errBadMAC
	}
	c.mac = sig.MAC
	skew := time.Duration(int64(sig.TimeSigned)-c.now().Unix()) * time.Second
	if skew.Abs() > time.Duration(sig.Fudge)*time.Second {
		return &TSIGError{Key: c.key.Name, Code: mdns.RcodeBadTime, Skew: skew}
	}
	return nil
}

// rejectionError returns why the server rejected our signature.
func (c *tsigVerifier) rejectionError(sig *mdns.TSIG) error {
	e := &TSIGError{Key: c.key.Name, Code: int(sig.Error)}
	// RFC 8945 §5.2.3: the server's time in seconds, as 48 bits.
	if other, err := hex.DecodeString(sig.OtherData); err == nil && e.Code == mdns.RcodeBadTime && len(other) == 6 {
		server := int64(binary.BigEndian.Uint16(other))<<32 | int64(binary.BigEndian.Uint32(other[2:]))
		e.Skew = time.Duration(server-c.now().Unix()) * time.Second
	}
	return e
}
