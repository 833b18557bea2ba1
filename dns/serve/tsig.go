package serve

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// Key is a TSIG key (RFC 8945).
type Key struct {
	Name      string
	Algorithm string // hmac-sha256, hmac-sha224, hmac-sha384 or hmac-sha512; empty: hmac-sha256
	Secret    []byte
	// NewMAC, if set, is used instead of Secret. It returns a new HMAC for a secret that is stored elsewhere.
	NewMAC func() hash.Hash
}

// String returns the key's name, without its secret.
func (k Key) String() string { return dns.Canonical(k.Name) }

// GoString omits the secret too, so that it cannot leak into logs.
func (k Key) GoString() string { return "serve.Key{" + k.String() + "}" }

// tsigFudgeSeconds is the allowed clock skew (RFC 8945 §10).
const tsigFudgeSeconds = 300

// tsigKeyring holds keys by canonical name.
type tsigKeyring map[string]tsigKey

type tsigKey struct {
	name, algorithm string
	provider        hmacProvider // nil if there is no key
}

// hmacProvider implements mdns.TsigProvider with an HMAC constructor.
type hmacProvider func() hash.Hash

var _ mdns.TsigProvider = hmacProvider(nil)

// Generate returns the MAC of a message.
func (p hmacProvider) Generate(message []byte, _ *mdns.TSIG) ([]byte, error) {
	mac := p()
	if _, err := mac.Write(message); err != nil {
		return nil, err
	}
	return mac.Sum(nil), nil
}

// Verify checks the MAC of a message in constant time.
func (p hmacProvider) Verify(message []byte, t *mdns.TSIG) error {
	want, err := p.Generate(message, t)
	if err != nil {
		return err
	}
	if got, err := hex.DecodeString(t.MAC); err != nil || !hmac.Equal(got, want) {
		return mdns.ErrSig
	}
	return nil
}

// hashForAlgorithm returns nil if the TSIG algorithm is not supported.
func hashForAlgorithm(algorithm string) func() hash.Hash {
	switch algorithm {
	case mdns.HmacSHA224:
		return sha256.New224
	case mdns.HmacSHA256:
		return sha256.New
	case mdns.HmacSHA384:
		return sha512.New384
	case mdns.HmacSHA512:
		return sha512.New
	}
	return nil
}

func newTSIGKeyring(keys []Key) (tsigKeyring, error) {
	ring := tsigKeyring{}
	for _, k := range keys {
		algorithm := dns.Canonical(cmp.Or(k.Algorithm, mdns.HmacSHA256))
		digest, newMAC := hashForAlgorithm(algorithm), hmacProvider(k.NewMAC)
		if digest == nil {
			return nil, fmt.Errorf("DNS server: TSIG key %s: unsupported algorithm %q; use hmac-sha256, -sha224, -sha384 or -sha512", k,
				k.Algorithm)
		}
		if newMAC == nil && len(k.Secret) > 0 {
			newMAC = func() hash.Hash { return hmac.New(digest, k.Secret) }
		}
		if newMAC == nil || k.String() == "." {
			return nil, fmt.Errorf("DNS server: TSIG key %s has no name or no secret", k)
		}
		if _, duplicate := ring[k.String()]; duplicate {
			return nil, fmt.Errorf("DNS server: duplicate TSIG key %s", k)
		}
		ring[k.String()] = tsigKey{k.String(), algorithm, newMAC}
	}
	return ring, nil
}

// tsigVerification is the result of verifying a query's TSIG record.
type tsigVerification struct {
	tsig      *mdns.TSIG // nil if the query is unsigned
	key       tsigKey
	errorCode uint16 // 0, or the TSIG error
}

// isValid reports whether the query was correctly signed with a known key.
func (s tsigVerification) isValid() bool { return s.tsig != nil && s.errorCode == 0 }

// verifySignature verifies the TSIG record of m, which was unpacked from wire (RFC 8945 §5.2).
func (r tsigKeyring) verifySignature(wire []byte, m *mdns.Msg) tsigVerification {
	tsig := m.IsTsig()
	if tsig == nil {
		return tsigVerification{}
	}
	s := tsigVerification{tsig: tsig}
	key, known := r[dns.Canonical(tsig.Hdr.Name)]
	if !known || dns.Canonical(tsig.Algorithm) != key.algorithm {
		s.errorCode = mdns.RcodeBadKey
		return s
	}
	s.key = key
	switch err := mdns.TsigVerifyWithProvider(wire, key.provider, "", false); {
	case err == nil:
	case errors.Is(err, mdns.ErrTime):
		s.errorCode = mdns.RcodeBadTime
	default:
		s.errorCode = mdns.RcodeBadSig
	}
	return s
}

// notAuthReply returns NOTAUTH if verification failed, or nil if the query is valid or unsigned.
func (s tsigVerification) notAuthReply(query *mdns.Msg) *mdns.Msg {
	if s.errorCode == 0 {
		return nil
	}
	return new(mdns.Msg).SetRcode(query, mdns.RcodeNotAuth)
}

// packReply packs a reply, and signs it if the query was signed.
func (s tsigVerification) packReply(reply *mdns.Msg) ([]byte, error) {
	wire, _, err := s.packChainedReply(reply, "", false)
	return wire, err
}

// packChainedReply packs one message of a multi-message reply. The first MAC covers the query's MAC; later ones cover the previous MAC
// and only the TSIG timers (RFC 8945 §5.3.1).
func (s tsigVerification) packChainedReply(reply *mdns.Msg, previousMAC string, timersOnly bool) (wire []byte, mac string, err error) {
	if s.tsig == nil {
		wire, err = reply.Pack()
		return wire, "", err
	}
	if !timersOnly {
		previousMAC = s.tsig.MAC
	}
	reply.SetTsig(s.tsig.Hdr.Name, dns.Canonical(s.tsig.Algorithm), tsigFudgeSeconds, time.Now().Unix())
	record := reply.IsTsig()
	record.Error = s.errorCode
	if s.errorCode == mdns.RcodeBadTime {
		record.TimeSigned = s.tsig.TimeSigned
		record.OtherData, record.OtherLen = fmt.Sprintf("%012x", time.Now().Unix()), 6
	}
	return mdns.TsigGenerateWithProvider(reply, s.key.provider, previousMAC, timersOnly)
}
