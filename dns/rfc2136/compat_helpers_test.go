package rfc2136_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os/exec"
	"slices"
	"strings"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

func (c *compatTest) runCommand(input, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.Context(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (c *compatTest) hostPort() (host, port string) {
	host, port, _ = net.SplitHostPort(c.Address)
	return host, port
}

// runNsupdate simulates an administrator's edit.
func (c *compatTest) runNsupdate(lines ...string) {
	c.Helper()
	host, port := c.hostPort()
	input := fmt.Sprintf("server %s %s\nzone %s\n%s\nsend\n", host, port, compatZone, strings.Join(lines, "\n"))
	if out, err := c.runCommand(input, "nsupdate", "-k", c.KeyFile); err != nil {
		c.Fatalf("nsupdate %v: %v: %s", lines, err, out)
	}
}

// runDig signs the query with the server's key.
func (c *compatTest) runDig(args ...string) string {
	c.Helper()
	host, port := c.hostPort()
	out, err := c.runCommand("", "dig", append([]string{"@" + host, "-p", port, "-k", c.KeyFile, "+nocookie"}, args...)...)
	if err != nil {
		c.Fatalf("dig %v: %v: %s", args, err, out)
	}
	return out
}

// transferWithDig returns the zone as "NAME TYPE" → sorted "TTL VALUE", without SOA, NS and DNSSEC records.
func (c *compatTest) transferWithDig() map[string][]string {
	c.Helper()
	out := c.runDig(compatZone, "AXFR")
	if !strings.Contains(out, "XFR size") {
		c.Fatalf("dig does not transfer the zone: %s", out)
	}
	return parseDigTransfer(c, out)
}

func parseDigTransfer(c *compatTest, out string) map[string][]string {
	c.Helper()
	sets := map[string][]string{}
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, ";") || strings.Contains(line, "\tTSIG\t") || strings.TrimSpace(line) == "" {
			continue
		}
		rr, err := mdns.NewRR(line)
		if err != nil {
			c.Fatalf("dig prints %q: %v", line, err)
		}
		switch h := rr.Header(); h.Rrtype {
		case mdns.TypeSOA, mdns.TypeNS, mdns.TypeRRSIG, mdns.TypeNSEC, mdns.TypeNSEC3, mdns.TypeNSEC3PARAM, mdns.TypeDNSKEY, mdns.TypeCDS,
			mdns.TypeCDNSKEY, 65534:
		default:
			key := strings.ToLower(h.Name) + " " + mdns.TypeToString[h.Rrtype]
			value := fmt.Sprintf("%d %s", h.Ttl, strings.TrimPrefix(rr.String(), h.String()))
			if !slices.Contains(sets[key], value) { // a transfer may repeat a record (RFC 5936 §2.2)
				sets[key] = append(sets[key], value)
			}
		}
	}
	for key := range sets {
		slices.Sort(sets[key])
	}
	return sets
}

// flattenRecordSets converts record sets to the format of transferWithDig.
func flattenRecordSets(sets []dns.RecordSet) map[string][]string {
	out := map[string][]string{}
	for _, s := range sets {
		if s.Type == "SOA" || s.Type == "NS" {
			continue
		}
		for _, v := range s.Values {
			key := s.Name + " " + string(s.Type)
			out[key] = append(out[key], fmt.Sprintf("%d %s", s.TTL, v))
		}
	}
	for key := range out {
		slices.Sort(out[key])
	}
	return out
}

// assertZoneRecords checks that dig sees exactly these sets.
func (c *compatTest) assertZoneRecords(want ...dns.RecordSet) {
	c.Helper()
	c.assertSameRecords("dig sees", c.transferWithDig(), flattenRecordSets(want))
}

func (c *compatTest) assertSameRecords(what string, got, want map[string][]string) {
	c.Helper()
	if maps.EqualFunc(got, want, slices.Equal) {
		return
	}
	var lines []string
	for key, values := range got {
		if !slices.Equal(values, want[key]) {
			lines = append(lines, fmt.Sprintf("%s is %v, want %v", key, values, want[key]))
		}
	}
	for key, values := range want {
		if got[key] == nil {
			lines = append(lines, fmt.Sprintf("%s is missing, want %v", key, values))
		}
	}
	slices.Sort(lines)
	c.Errorf("%s %d sets, want %d; %d differ:\n%s", what, len(got), len(want), len(lines), strings.Join(lines[:min(len(lines), 20)], "\n"))
}

// recordSetsAfter returns the sets that the change sets create in an empty zone.
func recordSetsAfter(sets ...dns.ChangeSet) []dns.RecordSet {
	var all []dns.RecordSet
	for _, s := range sets {
		for _, change := range s.Changes {
			if len(change.After) > 0 {
				all = append(all, dns.RecordSet{Name: change.Name, Type: change.Type, TTL: change.TTL, Values: change.After})
			}
		}
	}
	return all
}
