package rfc2136_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/rfc2136"
)

const (
	bindKeyFile = `key "quorate" {
	algorithm hmac-sha256;
	secret "` + testSecret + `";
};
`
	knotKeyFile = `# hmac-sha512:Quorate.example:` + testSecret + `
key:
  - id: Quorate.example
    algorithm: hmac-sha512
    secret: ` + testSecret + `
`
)

func TestReadKeyFile(t *testing.T) {
	files := fstest.MapFS{}
	put := func(name, text string) { files[name] = &fstest.MapFile{Data: []byte(text), Mode: 0o600} }
	put("bind.key", bindKeyFile)
	put("knot.key", knotKeyFile)
	put("named.conf", `
// the server's
options { directory "/var/lib/bind"; listen-on { any; }; }; /* and its
keys */ include "keys/two.conf"; # both
include "/bind.key";
zone "example.com" { type primary; update-policy { grant quorate zonesub ANY; }; };`)
	put("keys/two.conf", `key one. { secret `+testSecret+`; algorithm HMAC-SHA384; }; key "Two" { algorithm "hmac-sha224."; secret "`+
		testSecret+
		`"; };`)
	put("knot.conf", "server:\n  listen: 127.0.0.1@53\ninclude: keys/more.conf\nacl:\n  - id: a\n    key: [k, l]\n    action: update\n")
	put("keys/more.conf", "key:\n- id: k\n  secret: "+testSecret+"\n- id: l\n  algorithm: hmac-sha256\n  secret: \""+testSecret+"\"\n")
	put("line", "hmac-sha384:quorate:"+testSecret+"\n")
	put("line2", "# of the update\n\nquorate "+testSecret)
	put("line3", "hmac-sha224:quorate "+testSecret)
	for _, test := range []struct{ file, name, want string }{
		{"bind.key", "", "quorate. (hmac-sha256)"},
		{"bind.key", "QUORATE.", "quorate. (hmac-sha256)"},
		{"/bind.key", "quorate", "quorate. (hmac-sha256)"},
		{"knot.key", "", "quorate.example. (hmac-sha512)"},
		{"named.conf", "quorate", "quorate. (hmac-sha256)"},
		{"named.conf", "one", "one. (hmac-sha384)"},
		{"named.conf", "two", "two. (hmac-sha224)"},
		{"knot.conf", "k", "k. (hmac-sha256)"},
		{"knot.conf", "l", "l. (hmac-sha256)"},
		{"line", "", "quorate. (hmac-sha384)"},
		{"line2", "", "quorate. (hmac-sha256)"},
		{"line3", "quorate", "quorate. (hmac-sha224)"},
	} {
		key, warnings, err := rfc2136.ReadKeyFile(files, test.file, test.name)
		if err != nil || key.String() != test.want || len(warnings) != 0 {
			t.Errorf("%s of %s: got %v, %q, %v; want %s", test.name, test.file, key, warnings, err, test.want)
		}
	}
}

func TestInvalidKeyFiles(t *testing.T) {
	files := fstest.MapFS{}
	var output strings.Builder
	for i, test := range []struct{ text, name string }{
		{"", ""},
		{bindKeyFile, "other"},
		{bindKeyFile + strings.Replace(bindKeyFile, "quorate", "two", 1), ""},
		{bindKeyFile + bindKeyFile, ""},
		{"\n\nkey \"q\" { algorithm hmac-md5; secret \"" + testSecret + "\"; };", ""},
		{"key \"q\" { algorithm hmac-sha3; secret \"" + testSecret + "\"; };", ""},
		{"key \"q\" { secret \"" + testSecret + "!\"; };", ""},
		{"key \"q\" { secret \"" + testSecret + "; };", ""},
		{"key \"q\" { secret \"" + testSecret + "\" };", ""},
		{"key \"q\" { secret \"" + testSecret + "\"; }", ""},
		{"key \"q\" { secrets \"" + testSecret + "\"; };", ""},
		{"key { " + testSecret + "; };", ""},
		{"options { a b;", ""},
		{"/* {", ""},
		{"include \"f5\";\n{};", ""},
		{"include \"f16\"; {};", ""},
		{"include \"nowhere\"; {};", ""},
		{"key:\n  - id: q\n    secret: '!!'\n", ""},
		{"key:\n  - id: q\n    secret: [" + testSecret + "\n", ""},
		{"key:\n  - " + testSecret + "\n", ""},
		{testSecret, ""},
		{testSecret + ":q", ""},
		{"q:hmac-sha256:" + testSecret, ""},
		{"Private-key-format: v1.3\nAlgorithm: 163 (HMAC_SHA256)\nKey: " + testSecret + "\n", ""},
		{strings.Repeat("#", 2<<20), ""},
	} {
		file := fmt.Sprintf("f%d", i+1)
		files[file] = &fstest.MapFile{Data: []byte(test.text), Mode: 0o600}
		_, _, err := rfc2136.ReadKeyFile(files, file, test.name)
		if err == nil {
			t.Errorf("%s is read", file)
		}
		fmt.Fprintln(&output, err)
	}
	if strings.Contains(output.String(), testSecret[:10]) {
		t.Errorf("the secret leaks in\n%s", output.String())
	}
	golden.Assert(t, output.String(), "errors-key-files.golden")
}

func TestKeyWarnings(t *testing.T) {
	files := fstest.MapFS{
		"open": {Data: []byte(bindKeyFile), Mode: 0o644},
		"sha1": {Data: []byte("hmac-sha1:q:c2hvcnQ="), Mode: 0o640},
	}
	_, open, err := rfc2136.ReadKeyFile(files, "open", "")
	if err != nil || len(open) != 1 {
		t.Errorf("got %q, %v", open, err)
	}
	_, sha1, err := rfc2136.ReadKeyFile(files, "sha1", "")
	if err != nil || len(sha1) != 2 {
		t.Errorf("got %q, %v", sha1, err)
	}
	golden.Assert(t, strings.Join(append(open, sha1...), "\n")+"\n", "warnings-key.golden")
}

func TestParseKeyValue(t *testing.T) {
	var output strings.Builder
	for _, test := range []struct{ value, name, algorithm, want string }{ // want is empty for an invalid value
		{testSecret, "q", "", "q. (hmac-sha256)"},
		{" " + testSecret + "\n", "q", "hmac-sha512", "q. (hmac-sha512)"},
		{"q:" + testSecret, "", "", "q. (hmac-sha256)"},
		{"hmac-sha384:q:" + testSecret, "Q.", "hmac-sha256", "q. (hmac-sha384)"},
		{testSecret, "", "", ""},
		{"r:" + testSecret, "q", "", ""},
		{"a:b:c:" + testSecret, "", "", ""},
		{testSecret + ":q", "", "", ""},
		{testSecret + ":q:r", "", "", ""},
	} {
		key, err := rfc2136.ParseKeyValue(test.value, test.name, test.algorithm)
		if (err != nil) != (test.want == "") || err == nil && key.String() != test.want {
			t.Errorf("%q, %q: got %v, %v; want %s", test.name, test.algorithm, key, err, test.want)
		}
		if err != nil {
			fmt.Fprintln(&output, err)
		}
	}
	if strings.Contains(output.String(), testSecret[:10]) {
		t.Errorf("the secret leaks in\n%s", output.String())
	}
	golden.Assert(t, output.String(), "errors-key-value.golden")
}

func TestPrintingKeyHidesSecret(t *testing.T) {
	key, err := rfc2136.NewKey("q", "", testSecret)
	if err != nil {
		t.Fatal(err)
	}
	cfg := rfc2136.Config{Server: "127.0.0.1:53", Key: key, Transfer: key}
	publisher, err := rfc2136.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	for _, v := range []any{key, &key, []rfc2136.Key{key}, cfg, &cfg, publisher, map[string]any{"k": key}} {
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
			fmt.Fprintf(&out, verb+"\n", v)
		}
		_ = json.NewEncoder(&out).Encode(v)
		slog.New(slog.NewTextHandler(&out, nil)).Info("a", "v", v)
		slog.New(slog.NewJSONHandler(&out, nil)).Info("a", "v", v)
	}
	raw := "\x35\x66\x24\x0d" // the secret's first bytes
	for _, shown := range []string{
		testSecret, testSecret[:12], raw, fmt.Sprintf("%x", raw), fmt.Sprintf("%v", []byte(raw))[1:12],
		`"0x35, 0x66`,
	} {
		if strings.Contains(out.String(), shown) {
			t.Errorf("%q shows in\n%s", shown, out.String())
		}
	}
	if !strings.Contains(out.String(), "q. (hmac-sha256)") {
		t.Error("the key name is missing from the output")
	}
}
