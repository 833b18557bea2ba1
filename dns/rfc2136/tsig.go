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

// fudge is how many seconds clocks may differ (RFC 8945 §10 recommends 300).
const fudge = 300

// maxUnsigned is how many messages in a row may lack a signature within one transfer (RFC 8945 §5.3.1).
const maxUnsigned = 99

// errUnsigned and errBadMAC are why a reply is not believed.
var (
	errUnsigned = errors.New("the response has no TSIG signature and cannot be authenticated")
	errBadMAC   = errors.New("the response has an invalid TSIG signature: the server has a different secret for this key, or the " +
		"traffic was tampered with")
)

// sign packs a request and signs it where there is a key. What replies to it is verified by the chain.
func sign(m *mdns.Msg, key Key, now func() time.Time) ([]byte, *chain, error) {
	m.Compress = true
	c := &chain{key: key, now: now}
	if key.IsZero() {
		wire, err := m.Pack()
		return wire, c, err
	}
	m.SetTsig(key.Name, key.Algorithm+".", fudge, now().Unix())
	wire, mac, err := mdns.TsigGenerateWithProvider(m, c, "", false)
	c.mac = mac
	return wire, c, err
}

// tsigRoom is the most that a signature adds to a message.
func tsigRoom(key Key) int {
	if key.IsZero() {
		return 0
	}
	return len(key.Name) + 1 + 10 + len(key.Algorithm) + 2 + 16 + key.newMAC().Size()
}

// chain verifies the messages of the reply to one request, one after the other (RFC 8945 §5.3, §5.3.1). By itself the library
// takes no unsigned messages amid a transfer, and has another clock.
type chain struct {
	key      Key
	now      func() time.Time
	mac      string // of the request, then of the last signed message, in hexadecimal digits
	later    bool   // a message of the reply was verified before
	unsigned [][]byte
}

var _ mdns.TsigProvider = (*chain)(nil)

// Generate is the MAC of a request.
func (c *chain) Generate(msg []byte, _ *mdns.TSIG) ([]byte, error) {
	mac := c.key.newMAC()
	mac.Write(msg)
	return mac.Sum(nil), nil
}

// verify takes the next message, as it came and unpacked; neither is changed. It tells whether that one was signed; before a signed one has
// followed, nothing of an unsigned one may be believed. The error is a *TSIGError, errUnsigned or errBadMAC.
func (c *chain) verify(wire []byte, m *mdns.Msg) (bool, error) {
	sig := m.IsTsig()
	switch {
	case c.key.IsZero():
		return true, nil
	case sig == nil && (!c.later || len(c.unsigned) >= maxUnsigned):
		return false, errUnsigned
	case sig == nil:
		c.unsigned = append(c.unsigned, wire)
		return false, nil
	case sig.Error != mdns.RcodeSuccess:
		return false, c.refused(sig)
	case m.Rcode == mdns.RcodeNotAuth:
		return true, nil // the library verifies none of these; without a signature it would be believed as well
	}
	err := mdns.TsigVerifyWithProvider(bytes.Clone(wire), c, c.mac, c.later)
	if err != nil && !errors.Is(err, mdns.ErrTime) { // which is by the machine's clock: Verify has asked ours
		return false, err
	}
	c.later, c.unsigned = true, nil
	return true, nil
}

// Verify compares the MAC of a message. Signed is, for the library, the MAC before it with its length, the message, and
// the signature's variables; what came unsigned since that MAC belongs behind it.
func (c *chain) Verify(signed []byte, sig *mdns.TSIG) error {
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

// refused is why the server did not take our signature.
func (c *chain) refused(sig *mdns.TSIG) error {
	e := &TSIGError{Key: c.key.Name, Code: int(sig.Error)}
	// RFC 8945 §5.2.3: the server's time, 48 bits of seconds.
	if other, err := hex.DecodeString(sig.OtherData); err == nil && e.Code == mdns.RcodeBadTime && len(other) == 6 {
		server := int64(binary.BigEndian.Uint16(other))<<32 | int64(binary.BigEndian.Uint32(other[2:]))
		e.Skew = time.Duration(server-c.now().Unix()) * time.Second
	}
	return e
}
