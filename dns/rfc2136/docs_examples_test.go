package rfc2136_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/rfc2136"
)

const (
	guidePath        = "../../docs/reference/dns-servers.md"
	guideZone        = "db.example.com."
	guideReverseZone = "1.10.in-addr.arpa."
)

// guideCodeBlock returns the nth indented block, unindented, of the section whose heading starts with heading.
func guideCodeBlock(t *testing.T, heading string, n int) string {
	t.Helper()
	text, err := os.ReadFile(guidePath)
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(text), "\n## "+heading)
	section, _, _ = strings.Cut(section, "\n## ")
	var blocks []string
	inside := false
	for line := range strings.Lines(section) {
		code := strings.HasPrefix(line, "    ")
		switch {
		case code && !inside:
			blocks = append(blocks, line)
		case code || inside && strings.TrimSpace(line) == "":
			blocks[len(blocks)-1] += line
			continue
		}
		inside = code
	}
	if !found || len(blocks) <= n {
		t.Fatalf("%s has no block %d of %q", guidePath, n, heading)
	}
	var out strings.Builder
	for line := range strings.Lines(blocks[n]) {
		out.WriteString(strings.TrimPrefix(line, "    "))
	}
	return out.String()
}

// configFromGuide returns the guide's configuration verbatim, except for paths and the secret.
func configFromGuide(t *testing.T, kind servers.Kind) servers.Config {
	cfg := servers.Config{
		Zone: guideZone, Reverse: []string{guideReverseZone}, Key: servers.NewKey("quorate-bank.", "hmac-sha256"),
		Records: []string{"www 60 A 192.0.2.1"}, Serial: 1,
	}
	cfg.Statements = func(dir string) string {
		write := func(name, text string) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Error(err)
			}
		}
		for _, zone := range cfg.Zones() {
			name := strings.TrimSuffix(zone, ".")
			write(name, cfg.ZoneFile(zone))
			write(name+".zone", cfg.ZoneFile(zone))
		}
		switch kind {
		case servers.BIND:
			return strings.NewReplacer("/etc/bind/quorate-bank.key", filepath.Join(dir, "tsig.key"), "/var/lib/bind/",
				dir+"/").Replace(guideCodeBlock(t, "BIND 9", 0))
		case servers.Knot:
			return strings.ReplaceAll(guideCodeBlock(t, "Knot DNS", 0), "…", cfg.Key.Secret)
		}
		write("policy.lua", guideCodeBlock(t, "PowerDNS", 2))
		return allowLoopbackUpdates(guideCodeBlock(t, "PowerDNS", 0)) + "lua-dnsupdate-policy-script=" + filepath.Join(dir,
			"policy.lua") + "\n"
	}
	return cfg
}

func allowLoopbackUpdates(text string) string {
	return strings.ReplaceAll(text, "10.0.0.0/8", "127.0.0.0/8")
}

func TestGuideGrantsExactlyRequiredPermissions(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	for _, kind := range servers.UpdatableKinds() {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			p := servers.Start(t, kind, configFromGuide(t, kind))
			if kind == servers.PowerDNS {
				runGuidePowerDNSCommands(t, p)
			}
			assertKeyPermissions(t, &compatTest{T: t, TestServer: p})
		})
	}
}

// PowerDNS accepts unsigned updates from the configured addresses for any zone without its own key.
func TestGuideKeepsOtherPowerDNSZonesClosed(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	cfg := configFromGuide(t, servers.PowerDNS)
	cfg.Statements = func(string) string {
		// the zone is created while the server runs
		return allowLoopbackUpdates(guideCodeBlock(t, "PowerDNS", 0)) + "zone-cache-refresh-interval=0\n"
	}
	c := &compatTest{T: t, TestServer: servers.Start(t, servers.PowerDNS, cfg)}
	runGuidePowerDNSCommands(t, c.TestServer)
	if out, err := c.runCommand("", "pdnsutil", "--config-dir="+c.Dir, "create-zone", "other.example.net", "ns1.example.net"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	host, port := c.hostPort()
	update := fmt.Sprintf("server %s %s\nzone other.example.net\nupdate add www.other.example.net 60 A 192.0.2.66\nsend\n", host, port)
	if out, err := c.runCommand(update, "nsupdate"); err == nil || !strings.Contains(out, "REFUSED") {
		t.Errorf("an unsigned update of another zone: %v %s", err, out)
	}
}

func runGuidePowerDNSCommands(t *testing.T, p *servers.TestServer) {
	t.Helper()
	c := &compatTest{T: t, TestServer: p}
	for _, zone := range []string{guideZone, guideReverseZone} {
		text := strings.NewReplacer("SECRET", p.Key.Secret, "db.example.com", strings.TrimSuffix(zone,
			".")).Replace(allowLoopbackUpdates(guideCodeBlock(t,
			"PowerDNS", 1)))
		for line := range strings.Lines(text) {
			words := strings.Fields(line)
			if len(words) == 0 {
				continue
			}
			if out, err := c.runCommand("", words[0], append([]string{"--config-dir=" + p.Dir}, words[1:]...)...); err != nil {
				t.Fatalf("%s: %v: %s", line, err, out)
			}
		}
	}
}

func assertKeyPermissions(t *testing.T, c *compatTest) {
	p := c.newPublisher()
	for _, r := range []struct {
		zone, name string
		rtype      dns.Type
		value      string
		allowed    bool
	}{
		{guideZone, "bank-0.use1.bank." + guideZone, dns.TypeA, "10.0.0.1", true},
		{guideZone, "bank-0.use1.bank." + guideZone, dns.TypeAAAA, "fd00::1", true},
		{guideZone, dns.OwnershipRecordName("bank-0.use1.bank." + guideZone), "TXT", `"v1;tool=quorate"`, true},
		{guideZone, "_sql._tcp.bank." + guideZone, "SRV", "0 100 26257 bank-0.use1.bank." + guideZone, true},
		{guideReverseZone, "1.0." + guideReverseZone, "PTR", "bank-0.use1.bank." + guideZone, true},
		{guideReverseZone, dns.OwnershipRecordName("1.0." + guideReverseZone), "TXT", `"v1;tool=quorate"`, true},
		{guideZone, "other." + guideZone, dns.TypeA, "10.0.0.2", false},
		{guideZone, "bank-1.use1.bank." + guideZone, "MX", "10 mail.example.com.", false},
		{guideReverseZone, "2.0." + guideReverseZone, dns.TypeA, "10.0.0.2", false},
	} {
		change := dns.Change{Action: dns.Create, Name: dns.Canonical(r.name), Type: r.rtype, After: []string{r.value}, TTL: 10}
		err := firstResultError(p.Apply(t.Context(), r.zone, []dns.ChangeSet{{
			Name: strings.TrimPrefix(change.Name, "_owner."), Changes: []dns.Change{change},
		}}))
		if (err == nil) != r.allowed {
			t.Errorf("%s %s: allowed is %v, and the publisher says %v", r.name, r.rtype, r.allowed, err)
		}
		if exists := c.runDig("+short", r.name, string(r.rtype)) != ""; exists != r.allowed {
			t.Errorf("%s %s: allowed is %v, and dig finds it: %v", r.name, r.rtype, r.allowed, exists)
		}
	}
	for _, zone := range []string{guideZone, guideReverseZone} {
		if snapshot, err := p.Read(t.Context(), zone, nil); err != nil || snapshot.Unread != "" {
			t.Errorf("reading %s: %v %s", zone, err, snapshot.Unread)
		}
	}
	if got := c.runDig("+short", "www."+guideZone); got != "192.0.2.1" {
		t.Errorf("a foreign name is %q", got)
	}
}

func firstResultError(results []dns.Result, err error) error {
	if err != nil {
		return err
	}
	return results[0].Err
}

func TestGuideKeyCommandsProduceReadableKeys(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	var c compatTest
	c.T = t
	lines := strings.Split(strings.TrimSpace(guideCodeBlock(t, "Create a TSIG key", 0)), "\n")
	mode := lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		dir := t.TempDir()
		_, file, _ := strings.Cut(line, " > ")
		file, _, _ = strings.Cut(file, " ")
		if text, err := c.runCommand(line+"\n"+mode+"\n", "bash", "-euc", `cd "$1"; source /dev/stdin`, "bash", dir); err != nil {
			t.Fatalf("%s: %v: %s", line, err, text)
		}
		key, warnings, err := rfc2136.ReadKeyFile(os.DirFS(dir), file, "")
		if err != nil || len(warnings) > 0 || key.Name != "quorate-bank." || key.Algorithm != "hmac-sha256" {
			t.Errorf("%s: %v, %v, %v", line, key, warnings, err)
		}
	}
}
