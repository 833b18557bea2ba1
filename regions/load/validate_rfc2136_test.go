package load

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const servePublisherYAML = `- serve: {listen: "0.0.0.0:53"}`

func rfc2136PublisherYAML(fields string) string {
	return "- rfc2136: {" + fields + "} # here"
}

func invalidRFC2136Cases() []invalidTopologyCase {
	const server, key = `server: "10.0.0.53:53", `, "keyName: quorate., keyFile: ./tsig.key"
	cases := []struct{ code, fields string }{
		{codeInvalidPublisher, key},
		{codeInvalidAddress, `server: "10.0.0.53", ` + key},
		{codeInvalidTSIGKey, server + "keyFile: ./tsig.key"},
		{codeInvalidTSIGKey, server + "keyName: quorate."},
		{codeInvalidTSIGKey, server + key + ", keyEnv: KEY"},
		{codeInvalidTSIGKey, server + "keyName: 'a b', keyFile: ./tsig.key"},
		{codeInvalidTSIGKey, server + "keyName: " + strings.Repeat("a", 64) + ", keyFile: ./tsig.key"},
		{codeInvalidTSIGKey, server + "keyName: quorate., keyEnv: 'c2VjcmV0Cg=='"},
		{codeInvalidTSIGKey, server + "keyName: quorate., keyFile: ./"},
		{codeInvalidTSIGKey, server + key + ", transferKeyName: other."},
		{codeInvalidTSIGKey, server + key + ", transferKeyFile: other.key"},
		{codeInvalidTSIGKey, server + key + ", transferKeyName: other., transferKeyFile: a, transferKeyEnv: B"},
		{codeRefusedTSIGAlgorithm, server + key + ", algorithm: hmac-md5"},
		{codeRefusedTSIGAlgorithm, server + key + ", algorithm: hmac-md5.sig-alg.reg.int"},
		{codeWeakTSIGAlgorithm, server + key + ", algorithm: hmac-sha1"},
		{codeUnknownValue, server + key + ", algorithm: sha256"},
		{codeUnknownValue, server + key + ", transfer: ixfr"},
		{codeInvalidPublisherDNSZone, server + key + ", zone: other.example.com"},
		{codeInvalidPublisherDNSZone, server + key + ", zone: a.bank.db.example.com"},
		{codeInvalidPublisherDNSZone, server + key + ", zone: k.db.example.com"},
		{codeInvalidPublisherDNSZone, server + key + ", zone: example.com."},
		{codeInvalidReverseZone, server + key + ", reverseZones: [10.1.0.0/16]"},
		{codeInvalidReverseZone, server + key + ", reverseZones: [1.10.in-addr.arpa.]"},
		{codeInvalidReverseZone, server + key + ", reverseZones: [0-127.1.0.10.in-addr.arpa]"},
		{codeInvalidReverseZone, server + key + ", reverseZones: [0/25.2.0.192.in-addr.arpa]"},
		{codeInvalidReverseZone, server + key + ", reverseZones: [256.10.in-addr.arpa]"},
		{codeInvalidReverseZone, server + key + ", reverseZones: [2001.db8.ip6.arpa]"},
		{codeInvalidReverseZone, server + key + ", reverseZones: [1.10.in-addr.arpa, 1.10.in-addr.arpa]"},
		{codeUnknownField, server + key + ", secret: c2VjcmV0Cg=="},
	}
	var out []invalidTopologyCase
	for _, c := range cases {
		out = append(out, invalidTopologyCase{code: c.code, old: servePublisherYAML, new: rfc2136PublisherYAML(c.fields)})
	}
	twice := "- rfc2136: {" + server + key + "}\n      " + rfc2136PublisherYAML(server+key+", zone: example.com")
	return append(out, invalidTopologyCase{code: codeInvalidPublisher, old: servePublisherYAML, new: twice})
}

// rfc2136PublisherVariants returns valid and invalid publishers.
func rfc2136PublisherVariants() []string {
	var out []string
	for _, key := range []string{
		"keyName: k, keyFile: f", "keyName: K_1.a., keyEnv: _KEY", "keyName: k", "keyFile: f, keyEnv: F", "keyName: k, keyEnv: 1K",
		"keyName: -k, keyFile: f",
	} {
		for _, more := range []string{
			"", ", algorithm: hmac-sha1", ", algorithm: hmac-md5", ", transfer: query", ", transfer: none", ", zone: example.com",
			", zone: com", ", zone: a.b", ", transferKeyName: t, transferKeyEnv: T", ", reverseZones: [10.in-addr.arpa]",
			", reverseZones: [255.2.0.192.in-addr.arpa, 0.0.192.in-addr.arpa, 8.b.d.0.1.0.0.2.ip6.arpa]", ", reverseZones: [arpa]",
		} {
			out = append(out, `{server: "10.0.0.53:53", `+key+more+"}")
		}
	}
	return out
}

func TestRFC2136DefaultsAndDNSServers(t *testing.T) {
	bank := string(mustReadFile(t, "../testdata/good/bank.yaml"))
	text := strings.Replace(bank, servePublisherYAML,
		`- rfc2136: {server: "10.0.0.53:53", keyName: quorate., keyFile: ./tsig.key, reverseZones: [1.10.in-addr.arpa]}
      - rfc2136: {server: "[fd00::53]:53", zone: db.example.com, keyName: quorate., keyEnv: KEY, algorithm: hmac-sha512, transfer: query}`, 1)
	topology, problems := Parse([]byte(text), "bank.yaml")
	if len(problems.Errors()) > 0 {
		t.Fatal(problems)
	}
	var got []string
	for _, p := range topology.RFC2136Publishers() {
		got = append(got, fmt.Sprint(p.Server, p.Zone, p.Algorithm, p.Transfer))
	}
	want := []string{"10.0.0.53:53bank.db.example.comaxfr", "[fd00::53]:53db.example.comhmac-sha512query"}
	if !slices.Equal(got, want) {
		t.Errorf("publishers %v, want %v", got, want)
	}
	if got := topology.ExternalDNSServers(); !slices.Equal(got, topology.Spec.DNS.Authorities) || len(got) == 0 {
		t.Errorf("queried %v, want the DNS servers in the topology", got)
	}
	topology.Spec.DNS.Authorities = nil
	if got := topology.ExternalDNSServers(); !slices.Equal(got, []string{"10.0.0.53:53", "[fd00::53]:53"}) {
		t.Errorf("queried %v, want the primaries", got)
	}
}
