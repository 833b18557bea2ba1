package redact

import (
	"bytes"
	"encoding/base64"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// NotShown replaces a value that may be a credential.
const NotShown = "(not shown: possibly a credential)"

var (
	// documentPattern matches a kubeconfig, a manifest, a PEM block, a key file or a connection string.
	documentPattern = regexp.MustCompile(`-----BEGIN |(?i)(^|[\s{,"'])(apiVersion|current-context|client-key-data|clusters|contexts|` +
		`users|[\w-]*(token|password|secret|private_key)[\w-]*)(\\?["']\s*:|:\s)|` +
		`(^|[\s;])(password|\w*secret_?(access_)?key)=|\bsecret\s+"`)
	// tokenPattern matches a JWT, the tokens of GitHub, GitLab, Vault, OpenShift, EKS, Google and Rancher, and the argument of nsupdate -y.
	tokenPattern = regexp.MustCompile(`eyJ[\w-]{8,}\.[\w-]{8,}\.|(^|[\s=:/])(gh[pousr]_|github_pat_|glpat-|hvs\.|sha256~|k8s-aws-v1\.|` +
		`ya29\.)[\w-]{16,}|^(kubeconfig-[\w-]+|token-\w{5}):\w{40,}$|^hmac-\w+:[^:]+:\S{16,}$`)
	base64Pattern = regexp.MustCompile(`^[\w+/-]{20,}={0,2}$`)
	// opaquePattern matches a hexadecimal key, a UUID and a Kubernetes bootstrap token.
	opaquePattern = regexp.MustCompile(`^(?i:[0-9a-f]{32,}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})$|^[a-z0-9]{6}\.[a-z0-9]{16}$`)
	// loginPattern matches the password of user:password@host, with or without a scheme.
	loginPattern = regexp.MustCompile(`(?:://|^|=)[^\s:/@=]*:([^\s/]\S*)@[^\s@]+$`)
)

// IsCredential reports whether a value is recognisably a token, a key, or the content of a file that can hold one, possibly encoded as
// base64. Such a value is no path and no name, so it can be refused.
func IsCredential(value string) bool {
	value = strings.NewReplacer("\x00", "", "\ufeff", "", `\n`, "\n").Replace(value) // UTF-16, and escaped line breaks
	if documentPattern.MatchString(value) || tokenPattern.MatchString(value) {
		return true
	}
	encoded := strings.Trim(strings.Join(strings.Fields(strings.TrimPrefix(value, "base64:")), ""), `"'`)
	if !base64Pattern.MatchString(encoded) {
		return false
	}
	standard := strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimRight(encoded, "="))
	decoded, _ := base64.RawStdEncoding.DecodeString(standard) // what precedes an error is enough
	isGzip := bytes.HasPrefix(decoded, []byte("\x1f\x8b\x08"))
	isKey := len(encoded)%4 == 0 && strings.HasSuffix(encoded, "=") && hasMixedCase(encoded)
	return isGzip || isKey || IsCredential(string(bytes.TrimPrefix(decoded, []byte("\xff\xfe"))))
}

// MayBeCredential is IsCredential, but also true for random text. That can be a valid name, so it must be hidden but not refused.
func MayBeCredential(value string) bool {
	value = strings.TrimSpace(value)
	if opaquePattern.MatchString(value) {
		return strings.ContainsAny(value, "0123456789") && strings.ContainsFunc(value, unicode.IsLetter)
	}
	return IsCredential(value) || base64Pattern.MatchString(value) && looksRandom(value) || isAccessKey(value)
}

// isAccessKey matches the 40 characters of an AWS secret access key. A relative path of that length rarely has so many capitals.
func isAccessKey(value string) bool {
	const length, minCapitals = 40, 8
	capitals := len(value) - len(strings.Join(strings.FieldsFunc(value, unicode.IsUpper), ""))
	return len(value) == length && capitals >= minCapitals && hasMixedCase(value) && base64Pattern.MatchString(value)
}

// TokenInURL returns the first part of a URL's path or query that may be a credential, as in the URL of a chat webhook, or "".
func TokenInURL(value string) string {
	_, rest, _ := strings.Cut(value, "://")
	for part := range strings.FieldsFuncSeq(rest, func(r rune) bool { return strings.ContainsRune("/?&=# ", r) }) {
		if MayBeCredential(part) {
			return part
		}
	}
	return ""
}

// PasswordIn returns the password of a value of the form [scheme://]user:password@host, or "".
func PasswordIn(value string) string {
	if m := loginPattern.FindStringSubmatch(value); m != nil && !strings.Contains(value, "@sha256:") {
		return m[1]
	}
	return ""
}

// Hide removes a value that may be a credential, or else its password, from a message.
func Hide(message, value string) string {
	if MayBeCredential(value) {
		value = strings.Trim(value, "/ \r\n")
		quoted := strconv.Quote(value)
		return strings.NewReplacer(quoted[1:len(quoted)-1], NotShown, value, NotShown).Replace(message)
	}
	if token := TokenInURL(value); token != "" {
		message = strings.ReplaceAll(message, token, Mask)
	}
	if password := PasswordIn(value); password != "" {
		return strings.ReplaceAll(message, ":"+password+"@", ":"+Mask+"@")
	}
	return message
}

func hasMixedCase(text string) bool {
	return text != strings.ToLower(text) && text != strings.ToUpper(text)
}

// looksRandom reports whether over a quarter of the characters start a run of upper-case letters, lower-case letters or digits, not
// counting the second letter of a capitalised word. In random base64, about 42% do. It also accepts an even mix of both cases.
func looksRandom(text string) bool {
	class := func(c byte) byte {
		switch {
		case c >= 'a' && c <= 'z':
			return 'a'
		case c >= 'A' && c <= 'Z':
			return 'A'
		case c >= '0' && c <= '9':
			return '0'
		}
		return 0
	}
	changes, counts := 0, map[byte]int{}
	for i := 1; i < len(text); i++ {
		before, now := class(text[i-1]), class(text[i])
		counts[now]++
		if before != now && before != 0 && now != 0 && (before != 'A' || now != 'a') {
			changes++
		}
	}
	return hasMixedCase(text) && 4*max(changes, min(counts['a'], counts['A'])) > len(text)
}
