package regions

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"math/big"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"gotest.tools/v3/assert"
)

func newCACertificatePEM(t *testing.T) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NilError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "somebody"}, NotAfter: time.Now().Add(time.Hour), IsCA: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	assert.NilError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// Either all certificates are parsed, or the error names the line where one was lost.
func TestParseCertificates(t *testing.T) {
	one, two := newCACertificatePEM(t), newCACertificatePEM(t)
	wide := func(mark string) string {
		var out bytes.Buffer
		assert.NilError(t, binary.Write(&out, binary.LittleEndian, utf16.Encode([]rune(mark+one+two))))
		return out.String()
	}
	lines := strings.Count(one, "\n")
	tests := []struct {
		name, text string
		found      int
		wantErr    string
	}{
		{"as openssl writes them", one + two, 2, ""},
		{"with words between them", "subject=one\n" + one + "\nsubject=two\n" + two, 2, ""},
		{"each with a BOM", "\ufeff" + one + "\ufeff" + two, 2, ""},
		{"in UTF-16", wide("\ufeff"), 0, "UTF-16"},
		{"CRLF line endings", strings.ReplaceAll(one+two, "\n", "\r\n"), 2, ""},
		{"joined in the middle", one + strings.TrimSuffix(two, "\n") + one, 0, "line " + strconv.Itoa(2*lines) + " contains the end"},
		{"joined at the end", strings.TrimSuffix(one, "\n") + two, 0, "line " + strconv.Itoa(lines) + " contains the end"},
		{"cut off", one + two[:len(two)/2], 0, "the PEM block at line " + strconv.Itoa(lines+1)},
		{"cut off in front", one[:len(one)/2] + "\n" + two, 0, "the PEM block at line 1"},
		{"without its first line", one[strings.Index(one, "\n"):] + two, 0, "the PEM block at line"},
		{"folded by YAML", strings.ReplaceAll(one, "\n", " ") + "\n", 0, "use the block style | instead of >"},
		{"a key", strings.ReplaceAll(one, "CERTIFICATE", "PRIVATE KEY"), 0, `"PRIVATE KEY"`},
		{"words", "nothing", 0, "not PEM"},
		{"nothing", " \n", 0, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			found, err := ParseCertificates([]byte(test.text))
			if test.wantErr != "" {
				assert.ErrorContains(t, err, test.wantErr)
				return
			}
			assert.NilError(t, err)
			assert.Equal(t, len(found), test.found)
		})
	}
}
