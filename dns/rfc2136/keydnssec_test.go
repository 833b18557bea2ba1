package rfc2136_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/dns/rfc2136"
)

func privateFile(algorithm string) string {
	return "Private-key-format: v1.3\nAlgorithm: " + algorithm + "\nKey: " + secret + "\nBits: AAA=\nCreated: 20200101000000\n"
}

const confgenTail = "\n# In the zone:\nupdate-policy {\n\tgrant quorate zonesub ANY;\n};\n\n# To update:\nnsupdate -k <keyfile>\n"

func TestKeyFilesOfBINDTools(t *testing.T) {
	other := strings.Replace(bindKey, "quorate", "other", 1)
	for name, test := range map[string]struct{ file, text, wanted, algorithm string }{
		".key":                {"k", "quorate. IN KEY 512 3 163 " + secret + "\n", "", "hmac-sha256"},
		".key, split secret":  {"k", "quorate. IN KEY 512 3 165 " + secret[:8] + " " + secret[8:], "", "hmac-sha512"},
		".key, TTL, comments": {"k", "; a key\r\nquorate. 3600 IN KEY 0 3 164 " + secret + " ; mine\r\n", "quorate", "hmac-sha384"},
		".key, DNSKEY":        {"k", "quorate.\tIN\tDNSKEY\t256 3 161 " + secret, "", "hmac-sha1"},
		".private":            {"Kquorate.+163+01234.private", privateFile("163 (HMAC_SHA256)"), "", "hmac-sha256"},
		".private, renamed":   {"k", strings.ReplaceAll(privateFile("162 (HMAC_SHA224)"), "\n", "\r\n"), "quorate", "hmac-sha224"},
		"tsig-keygen":         {"k", bindKey, "", "hmac-sha256"},
		"ddns-confgen":        {"k", bindKey + confgenTail, "", "hmac-sha256"},
		"ddns-confgen, twice": {"k", other + confgenTail + bindKey + confgenTail, "quorate", "hmac-sha256"},
	} {
		t.Run(name, func(t *testing.T) {
			key, _, err := rfc2136.ReadKeyFile(fstest.MapFS{test.file: {Data: []byte(test.text)}}, test.file, test.wanted)
			assert.NilError(t, err)
			want, err := rfc2136.NewKey("quorate", test.algorithm, secret)
			assert.NilError(t, err)
			assert.Equal(t, key.String(), want.String())
			assert.DeepEqual(t, key.NewMAC().Sum(nil), want.NewMAC().Sum(nil))
		})
	}
}

func TestRejectedKeyFilesHideTheSecret(t *testing.T) {
	for name, test := range map[string]struct{ file, text, names string }{
		"MD5":              {"k", "quorate. IN KEY 512 3 157 " + secret, "hmac-md5"},
		"DNSSEC .key":      {"k", "quorate. IN DNSKEY 256 3 13 " + secret, "DNSSEC"},
		"DNSSEC .private":  {"k", privateFile("13 (ECDSAP256SHA256)"), "DNSSEC"},
		"swapped fields":   {"k", privateFile(secret), "HMAC"},
		"secret as name":   {"k", secret + " IN KEY 512 3 163 " + secret, "name"},
		"damaged secret":   {"k", "quorate. IN KEY 512 3 163 " + secret + "!", "base64"},
		"two .private":     {"k", privateFile("163") + privateFile("165"), "one key"},
		"another key":      {"Kother.+163+01234.private", privateFile("163"), "other."},
		"fence":            {"k", "```\n" + bindKey + "```\n", "```"},
		"no-break space":   {"k", strings.Replace(bindKey, "secret ", "secret\u00a0", 1), "U+00A0"},
		"zero-width space": {"k", "key:\n  - id: quorate\n    secret: " + secret + "\u200b\n", "U+200B"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := rfc2136.ReadKeyFile(fstest.MapFS{test.file: {Data: []byte(test.text)}}, test.file, "quorate")
			assert.ErrorContains(t, err, test.names)
			assert.Assert(t, !strings.Contains(strings.ToLower(err.Error()), strings.ToLower(secret[:8])), err)
		})
	}
}
