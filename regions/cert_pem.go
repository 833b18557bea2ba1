package regions

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"quorate.dev/quorate/internal/texts"
)

// ParseCertificates parses the certificates in PEM data. Other PEM blocks are an error, so that a stray private
// key is never treated as public. So is a malformed block that most PEM parsers would silently skip.
func ParseCertificates(data []byte) ([]*x509.Certificate, error) {
	if texts.IsUTF16(data) {
		return nil, errors.New("the data is encoded as UTF-16: save it as UTF-8")
	}
	data = bytes.ReplaceAll(data, []byte("\ufeff"), nil) // OpenSSL accepts the mark of UTF-8, and recorded topologies can have it
	var out []*x509.Certificate
	for from := 0; ; {
		block, rest := pem.Decode(data[from:])
		read, begun := len(data), 0
		if block != nil {
			read, begun = len(data)-len(rest), 1
		}
		if err := checkSkippedPEMBlocks(data[:read], from, begun); err != nil {
			return nil, err
		}
		switch {
		case block == nil && len(out) == 0 && len(bytes.TrimSpace(data)) > 0:
			return nil, errors.New("the data is not PEM-encoded")
		case block == nil:
			return out, nil
		case block.Type != "CERTIFICATE":
			return nil, fmt.Errorf("found a %q PEM block, but only certificates are allowed", block.Type)
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", len(out)+1, err)
		}
		out, from = append(out, certificate), read
	}
}

// FindMissingIssuer follows a chain from its first certificate, and returns the name of the first issuer that is neither in the chain nor
// trusted, quoted for a message. The certificates do not show whether that is an intermediate or a root CA. It returns false if
// the chain ends at a self-signed certificate or at the name of a trusted CA.
func FindMissingIssuer(chain, trusted []*x509.Certificate) (string, bool) {
	at := 0
	for range chain { // bounds a cycle
		current := chain[at]
		isIssuer := func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, current.RawIssuer) }
		if isIssuer(current) || slices.ContainsFunc(trusted, isIssuer) {
			break
		}
		if at = slices.IndexFunc(chain, isIssuer); at < 0 {
			return strconv.Quote(texts.Truncate(current.Issuer.String(), texts.MaxValueLength)), true
		}
	}
	return "", false
}

// checkSkippedPEMBlocks returns an error if text[from:] has more BEGIN or END markers than the number of blocks read.
func checkSkippedPEMBlocks(text []byte, from, read int) error {
	const begin, end, lineEnd = "-----BEGIN ", "-----END ", "-----"
	part := text[from:]
	if max(bytes.Count(part, []byte(begin)), bytes.Count(part, []byte(end))) <= read {
		return nil
	}
	first := 1 + bytes.Count(text[:from], []byte("\n"))
	for i, line := range bytes.Split(part, []byte("\n")) {
		ends, begins := bytes.Index(line, []byte(end)), bytes.LastIndex(line, []byte(begin))
		switch {
		case ends >= 0 && begins > ends && !bytes.Contains(line[:ends], []byte(begin)):
			return fmt.Errorf("line %d contains the end of one certificate and the start of the next: add a line break between them",
				first+i)
		case begins >= 0 && !bytes.HasSuffix(bytes.TrimSpace(line), []byte(lineEnd)), begins >= 0 && ends >= 0:
			return fmt.Errorf("line %d contains a whole certificate without line breaks: in YAML, use the block style | instead of >",
				first+i)
		}
	}
	at := bytes.Index(part, []byte(begin))
	if last := bytes.Index(part, []byte(end)); at < 0 || last >= 0 && last < at {
		at = last
	}
	return fmt.Errorf("the PEM block at line %d is incomplete: copy it again, from BEGIN to END", first+bytes.Count(part[:at],
		[]byte("\n")))
}
