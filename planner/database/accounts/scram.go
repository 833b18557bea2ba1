package accounts

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/xdg-go/stringprep"
)

// A salt that starts with saltMark shows that quorate has set the password. A role can store any iteration count, so there is a limit.
const saltMark, iterations, maxIterations = "quorate", 4096, 1 << 20

// verifierPattern is the format of RFC 5803.
var verifierPattern = regexp.MustCompile(`^SCRAM-SHA-256\$(\d+):([^$]+)\$`)

func verifierOf(password string, salt []byte, rounds int) string {
	// Clients use the password as it is if SASLprep rejects it.
	if prepared, err := stringprep.SASLprep.Prepare(password); err == nil && prepared != "" && utf8.ValidString(password) {
		password = prepared
	}
	salted, _ := pbkdf2.Key(sha256.New, password, salt, rounds, sha256.Size) // the length is valid
	sign := func(text string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	stored, encode := sha256.Sum256(sign("Client Key")), base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", rounds, encode(salt), encode(stored[:]), encode(sign("Server Key")))
}

// DescribeUnusablePassword returns why a common driver could not log in with a password, or "". Before version 42.7.4, pgjdbc rejects what
// SASLprep (RFC 4013) prohibits. Drivers also differ in whether and how they normalise a password, so SASLprep must not change it.
func DescribeUnusablePassword(password string) string {
	prepared, err := stringprep.SASLprep.Prepare(password)
	switch {
	case !utf8.ValidString(password) || strings.Contains(password, "\x00"):
		return "is not UTF-8 text"
	case strings.ContainsAny(password, "\r\n"):
		return "has a line break, which `echo` and most editors add"
	case err != nil || prepared != password || strings.ContainsRune(password, '\u1806'): // the library misses this entry of table B.1
		return "has a character that some drivers reject or convert, such as an invisible one, an emoji or a combining accent"
	}
	return ""
}

func newVerifier(password, random string) string {
	sum := sha256.Sum256([]byte(random))
	return verifierOf(password, append([]byte(saltMark), sum[:16]...), iterations)
}

// parseVerifier returns no salt for another kind of password.
func parseVerifier(verifier string) (salt []byte, rounds int) {
	if parts := verifierPattern.FindStringSubmatch(verifier); parts != nil {
		rounds, _ = strconv.Atoi(parts[1])
		salt, _ = base64.StdEncoding.DecodeString(parts[2])
	}
	return salt, rounds
}

// Accepts reports whether a client with the password could log in.
func Accepts(verifier, password string) bool {
	salt, rounds := parseVerifier(verifier)
	return password != "" && len(salt) > 0 && 0 < rounds && rounds <= maxIterations && verifierOf(password, salt, rounds) == verifier
}

func isSetByQuorate(verifier string) bool {
	salt, _ := parseVerifier(verifier)
	return bytes.HasPrefix(salt, []byte(saltMark))
}
