package rfc2136_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/dns/rfc2136"
)

func dnssecPrivateFile(algorithm string) string {
	return "Private-key-format: v1.3\nAlgorithm: " + algorithm + "\nKey: " + testSecret + "\nBits: AAA=\nCreated: 20200101000000\n"
}

const ddnsConfgenTrailer = "\n# In the zone:\nupdate-policy {\n\tgrant quorate zonesub ANY;\n};\n\n# To update:\nnsupdate -k <keyfile>\n"

func TestKeyFilesFromBINDTools(t *testing.T) {
	other := strings.Replace(bindKeyFile, "quorate", "other", 1)
	for name, test := range map[string]struct{ file, text, wanted, algorithm string }{
		".key":                {"k", "quorate. IN KEY 512 3 163 " + testSecret + "\n", "", "hmac-sha256"},
		".key, split secret":  {"k", "quorate. IN KEY 512 3 165 " + testSecret[:8] + " " + testSecret[8:], "", "hmac-sha512"},
		".key, TTL, comments": {"k", "; a key\r\nquorate. 3600 IN KEY 0 3 164 " + testSecret + " ; mine\r\n", "quorate", "hmac-sha384"},
		".key, DNSKEY":        {"k", "quorate.\tIN\tDNSKEY\t256 3 161 " + testSecret, "", "hmac-sha1"},
		".private":            {"Kquorate.+163+01234.private", dnssecPrivateFile("163 (HMAC_SHA256)"), "", "hmac-sha256"},
		".private, renamed":   {"k", strings.ReplaceAll(dnssecPrivateFile("162 (HMAC_SHA224)"), "\n", "\r\n"), "quorate", "hmac-sha224"},
		"tsig-keygen":         {"k", bindKeyFile, "", "hmac-sha256"},
		"ddns-confgen":        {"k", bindKeyFile + ddnsConfgenTrailer, "", "hmac-sha256"},
		"ddns-confgen, twice": {"k", other + ddnsConfgenTrailer + bindKeyFile + ddnsConfgenTrailer, "quorate", "hmac-sha256"},
	} {
		t.Run(name, func(t *testing.T) {
			key, _, err := rfc2136.ReadKeyFile(fstest.MapFS{test.file: {Data: []byte(test.text)}}, test.file, test.wanted)
			assert.NilError(t, err)
			want, err := rfc2136.NewKey("quorate", test.algorithm, testSecret)
			assert.NilError(t, err)
			assert.Equal(t, key.String(), want.String())
			assert.DeepEqual(t, key.NewMAC().Sum(nil), want.NewMAC().Sum(nil))
		})
	}
}

func TestRejectedKeyFilesHideTheSecret(t *testing.T) {
	for name, test := range map[string]struct{ file, text, names string }{
		"MD5":              {"k", "quorate. IN KEY 512 3 157 " + testSecret, "hmac-md5"},
		"DNSSEC .key":      {"k", "quorate. IN DNSKEY 256 3 13 " + testSecret, "DNSSEC"},
		"DNSSEC .private":  {"k", dnssecPrivateFile("13 (ECDSAP256SHA256)"), "DNSSEC"},
		"swapped fields":   {"k", dnssecPrivateFile(testSecret), "HMAC"},
		"secret as name":   {"k", testSecret + " IN KEY 512 3 163 " + testSecret, "name"},
		"damaged secret":   {"k", "quorate. IN KEY 512 3 163 " + testSecret + "!", "base64"},
		"two .private":     {"k", dnssecPrivateFile("163") + dnssecPrivateFile("165"), "one key"},
		"another key":      {"Kother.+163+01234.private", dnssecPrivateFile("163"), "other."},
		"fence":            {"k", "```\n" + bindKeyFile + "```\n", "```"},
		"no-break space":   {"k", strings.Replace(bindKeyFile, "secret ", "secret\u00a0", 1), "U+00A0"},
		"zero-width space": {"k", "key:\n  - id: quorate\n    secret: " + testSecret + "\u200b\n", "U+200B"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := rfc2136.ReadKeyFile(fstest.MapFS{test.file: {Data: []byte(test.text)}}, test.file, "quorate")
			assert.ErrorContains(t, err, test.names)
			assert.Assert(t, !strings.Contains(strings.ToLower(err.Error()), strings.ToLower(testSecret[:8])), err)
		})
	}
}
