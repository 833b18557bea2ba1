package rfc2136

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

// Before BIND 9.13, `dnssec-keygen -a HMAC-SHA256 -n HOST NAME` wrote a TSIG key as two files, KNAME.+163+ID.key and .private.
// Each contains the secret.
var (
	// keyRecordPattern matches the content of a .key file: name, optional TTL and class, type, flags, protocol, algorithm and key.
	keyRecordPattern = regexp.MustCompile(`(?i)^(\S+)\s+(?:(?:\d+|IN)\s+){0,2}(?:DNS)?KEY\s+\d+\s+\d+\s+(\d+)\s+(.*)$`)
	// privateFieldPattern matches the fields of a .private file that make up a key.
	privateFieldPattern = regexp.MustCompile(`(?m)^[ \t]*(Algorithm|Key):[ \t]*(.*)$`)
	// privateFileNamePattern matches the name of a .private file, the only place where it has the key's name.
	privateFileNamePattern = regexp.MustCompile(`^K(.+)\+\d{3}\+\d{5}\.private$`)
)

// parsePrivateFile reads a .private file. If the file was renamed, the key gets the name that the caller asked for.
func (r *keyFileReader) parsePrivateFile(file, text string) error {
	fields := map[string]string{}
	for _, m := range privateFieldPattern.FindAllStringSubmatch(text, -1) {
		if _, twice := fields[m[1]]; twice {
			return fmt.Errorf("%s:1: a dnssec-keygen .private file must contain only one key, but this file has several. Use one file "+
				"per key", file)
		}
		fields[m[1]] = strings.TrimSpace(m[2])
	}
	name := r.requestedName
	if m := privateFileNamePattern.FindStringSubmatch(path.Base(file)); m != nil {
		name = m[1]
	}
	if name == "" {
		return fmt.Errorf("%s:1: cannot determine the key name, because a dnssec-keygen .private file has it only in the file name. Use "+
			"the .key file, or restore the original file name (KNAME.+ALGORITHM+ID.private)", file)
	}
	number, _, _ := strings.Cut(fields["Algorithm"], " ")
	return r.addKeyByAlgorithmNumber(file, 1, name, number, fields["Key"])
}

// addKeyByAlgorithmNumber adds a key whose algorithm is given as one of BIND's numbers (DST_ALG_HMAC* in dst/dst.h).
func (r *keyFileReader) addKeyByAlgorithmNumber(file string, line int, name, number, secret string) error {
	algorithm, isHMAC := map[string]string{
		"157": "hmac-md5", "161": "hmac-sha1", "162": "hmac-sha224", "163": "hmac-sha256", "164": "hmac-sha384", "165": "hmac-sha512",
	}[number]
	if !isHMAC {
		return fmt.Errorf("%s:%d: this dnssec-keygen file has no HMAC algorithm, so it is a DNSSEC or SIG(0) key, not a TSIG key. "+
			"Create a TSIG key with tsig-keygen", file, line)
	}
	return r.addKey(file, line, name, algorithm, secret)
}
