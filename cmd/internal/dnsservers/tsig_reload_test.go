package dnsservers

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
func TestProviderReloadsTSIGKeys(t *testing.T) {
	t.Parallel()
	zones := map[string]dns.Provider{}
	for _, name := range []string{"old.example.com", "new.example.com"} {
		zone, err := dnstest.NewZone(name)
		if err != nil {
			t.Fatal(err)
		}
		zones[name] = zone
	}
	key, loadErr := "old.example.com", errors.New("no such file")
	var warnings []string
	open := func() (dns.Provider, []string, error) { return zones[key], warnings, loadErr }
	var log bytes.Buffer
	if _, err := newKeyReloadingProvider(open, true, slog.New(slog.NewTextHandler(&log, nil))); !errors.Is(err, loadErr) {
		t.Errorf("keys missing at startup: %v", err)
	}
	loadErr = nil
	p, err := newKeyReloadingProvider(open, true, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	assertReadsZone := func(name string) {
		t.Helper()
		if _, err := p.Read(t.Context(), name+".", nil); err != nil {
			t.Errorf("the key of %s is not used: %v", name, err)
		}
	}
	assertReadsZone("old.example.com")
	once, err := newKeyReloadingProvider(open, false, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	key, warnings = "new.example.com", []string{"it is short"}
	if _, err := once.Read(t.Context(), "old.example.com.", nil); err != nil {
		t.Errorf("a read-once source was read again: %v", err)
	}
	assertReadsZone("new.example.com")
	assertReadsZone("new.example.com")
	key, loadErr = "", errors.New("it is being written")
	assertReadsZone("new.example.com")
	assertReadsZone("new.example.com")
	if output := log.String(); strings.Count(output, "it is being written") != 1 || strings.Count(output, "it is short") != 1 {
		t.Errorf("expected each message once:\n%s", output)
	}
}
