package rfc2136

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

const fuzzSecret = "NWYkDX+E8dIEeaRxccdGV9kVM7YuCgatLDSlTFjCPOg="

// Parsing never panics, and no error or warning includes the secret.
func FuzzKeyFile(f *testing.F) {
	for _, text := range []string{
		`key "q" { algorithm hmac-sha256; secret "` + fuzzSecret + `"; };`,
		"key:\n  - id: q\n    algorithm: hmac-sha512\n    secret: " + fuzzSecret,
		"hmac-sha384:q:" + fuzzSecret, "q " + fuzzSecret, `include "a"; key q { secret ` + fuzzSecret + `; };`,
		"include: a\n", "options { a { b; }; }; // {", "/* */ # \n{", "key: *" + fuzzSecret, "key: &a [*a]",
		"key:\n- " + fuzzSecret + ": q",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		files := fstest.MapFS{"a": {Data: []byte(text), Mode: 0o600}}
		key, warnings, err := ReadKeyFile(files, "a", "")
		output := strings.Join(warnings, "\n")
		if err != nil {
			output += err.Error()
		} else if key.IsZero() || len(key.newMAC().Sum(nil)) < 20 {
			t.Errorf("key %v cannot sign", key)
		}
		if strings.Contains(output, fuzzSecret[:16]) && !strings.Contains(strings.ToLower(key.Name), strings.ToLower(fuzzSecret[:16])) {
			t.Errorf("the secret leaks: %s", output)
		}
		if _, err := ParseKeyValue(text, "", ""); err != nil && strings.Contains(err.Error(), fuzzSecret[:16]) {
			t.Errorf("the secret leaks: %v", err)
		}
	})
}

func fuzzKey(t testing.TB) Key {
	key, err := NewKey("q", "", fuzzSecret)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// fuzzMessages returns unsigned, signed and malformed replies.
func fuzzMessages(t testing.TB) [][]byte {
	var all [][]byte
	m := new(mdns.Msg)
	m.SetReply(new(mdns.Msg).SetQuestion("example.com.", mdns.TypeAXFR))
	m.Id, m.Authoritative = 1, true
	for _, line := range []string{
		"example.com. 1 IN SOA a. b. 1 1 1 1 1", "a.example.com. 1 IN TXT \"a\"", "example.com. 1 IN SOA a. b. 1 1 1 1 1",
	} {
		rr, err := mdns.NewRR(line)
		if err != nil {
			t.Fatal(err)
		}
		m.Answer = append(m.Answer, rr)
	}
	plain, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	signed, _, err := packAndSign(m, fuzzKey(t), func() time.Time { return time.Unix(1e9, 0) })
	if err != nil {
		t.Fatal(err)
	}
	broken := bytes.Clone(signed)
	broken[11] = 200
	return append(all, plain, signed, broken, []byte{}, make([]byte, 12))
}

// A reply to another request never passes verification or causes a panic.
func FuzzReply(f *testing.F) {
	for _, wire := range fuzzMessages(f) {
		f.Add(wire)
	}
	f.Fuzz(func(t *testing.T, wire []byte) {
		c := tsigVerifier{key: fuzzKey(t), now: func() time.Time { return time.Unix(1e9, 0) }, mac: "010203"}
		before := hex.EncodeToString(wire)
		m := new(mdns.Msg)
		if m.Unpack(wire) != nil || m.Rcode == mdns.RcodeNotAuth { // NOTAUTH is also accepted unsigned
			return
		}
		if signed, err := c.verifyMessage(wire, m); err == nil || signed {
			t.Error("a reply to another request was accepted")
		}
		if hex.EncodeToString(wire) != before {
			t.Error("verifying changed the message")
		}
	})
}

// A stream yields a whole zone or an error.
func FuzzTransfer(f *testing.F) {
	var whole []byte
	for _, wire := range fuzzMessages(f) {
		whole = appendTCPFrame(whole, wire)
		f.Add(whole)
		f.Add(appendTCPFrame(nil, wire))
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		r := &transferReader{zone: "example.com.", id: 1, sets: recordSetMap{}, verifier: &tsigVerifier{}}
		if err := r.readAllMessages(bytes.NewReader(stream)); err != nil {
			return
		}
		list := r.sets.sortedSets()
		if r.firstSOA == nil || len(list) == 0 {
			t.Error("a zone without SOA was read")
		}
		for _, s := range list {
			if s.Name != dns.Canonical(s.Name) || len(s.Values) == 0 || !zoneContains("example.com.", s.Name) {
				t.Errorf("read %v", s)
			}
		}
	})
}
