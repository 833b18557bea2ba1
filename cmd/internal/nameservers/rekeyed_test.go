package nameservers

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest"
)

// Each call uses the newest readable keys, and a read error is logged once.
func TestRekeyed(t *testing.T) {
	t.Parallel()
	zones := map[string]dns.Provider{}
	for _, name := range []string{"old.example.com", "new.example.com"} {
		zone, err := dnstest.NewZone(name)
		if err != nil {
			t.Fatal(err)
		}
		zones[name] = zone
	}
	key, trouble := "old.example.com", errors.New("no such file")
	var weak []string
	open := func() (dns.Provider, []string, error) { return zones[key], weak, trouble }
	var log bytes.Buffer
	if _, err := newRekeyed(open, true, slog.New(slog.NewTextHandler(&log, nil))); !errors.Is(err, trouble) {
		t.Errorf("keys missing at startup: %v", err)
	}
	trouble = nil
	p, err := newRekeyed(open, true, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	reads := func(name string) {
		t.Helper()
		if _, err := p.Read(t.Context(), name+".", nil); err != nil {
			t.Errorf("the key of %s is not used: %v", name, err)
		}
	}
	reads("old.example.com")
	once, err := newRekeyed(open, false, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	key, weak = "new.example.com", []string{"it is short"}
	if _, err := once.Read(t.Context(), "old.example.com.", nil); err != nil {
		t.Errorf("a read-once source was read again: %v", err)
	}
	reads("new.example.com")
	reads("new.example.com")
	key, trouble = "", errors.New("it is being written")
	reads("new.example.com")
	reads("new.example.com")
	if said := log.String(); strings.Count(said, "it is being written") != 1 || strings.Count(said, "it is short") != 1 {
		t.Errorf("expected each message once:\n%s", said)
	}
}
