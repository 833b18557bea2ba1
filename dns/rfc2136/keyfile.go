package rfc2136

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/load"
)

const maxKeyFileBytes = 1 << 20

const maxIncludes = 16

// ReadKeyFile returns the named key from a file, or the only key if name is empty. It supports BIND (key "name" { algorithm …; secret
// "…"; };), Knot DNS (keymgr -t or knot.conf), dnssec-keygen's .key and .private files, ddns-confgen's output, and
// [algorithm:]name:secret lines as for nsupdate -y and knsupdate -k, optionally with a space before the secret. Includes are relative to
// the including file.
//
// The warnings concern weak keys and file permissions. Errors include the file and line, never a secret.
func ReadKeyFile(fsys fs.FS, file, name string) (Key, []string, error) {
	r := keyFileReader{fsys: fsys, requestedName: name}
	if err := r.readAndParse(file); err != nil {
		return Key{}, nil, r.withEncodingDiagnosis(err)
	}
	key, err := selectKey(r.keys, file, name)
	return key, append(r.warnings, key.Warnings()...), r.withEncodingDiagnosis(err)
}

// ParseKeyValue parses [[algorithm:]name:]secret. The name and algorithm arguments supply missing parts; if both give a name, they must
// match. Errors never include the value.
func ParseKeyValue(value, name, algorithm string) (Key, error) {
	parts := strings.Split(strings.TrimSpace(value), ":")
	if len(parts) > 3 {
		return Key{}, fmt.Errorf("expected a TSIG key in the form [algorithm:]name:secret, but the value has %d parts", len(parts))
	}
	secret := parts[len(parts)-1]
	switch len(parts) {
	case 3:
		algorithm = parts[0]
		fallthrough
	case 2:
		if given := parts[len(parts)-2]; name == "" || sameName(name, given) {
			name = given
		} else {
			return Key{}, fmt.Errorf("the TSIG key has the wrong name: expected %q", name)
		}
	}
	return NewKey(name, algorithm, secret)
}

func selectKey(keys []Key, file, name string) (Key, error) {
	if name == "" && len(keys) == 1 {
		return keys[0], nil
	}
	var names []string
	for _, k := range keys {
		if name != "" && sameName(k.Name, name) {
			return k, nil
		}
		names = append(names, k.Name)
	}
	switch {
	case len(keys) == 0:
		return Key{}, fmt.Errorf("%s contains no TSIG key", file)
	case name == "":
		return Key{}, fmt.Errorf("%s contains %d TSIG keys (%s): specify the name of the key to use", file, len(keys),
			strings.Join(names, ", "))
	}
	return Key{}, fmt.Errorf("%s does not contain TSIG key %s; available: %s", file, name, strings.Join(names, ", "))
}

type keyFileReader struct {
	fsys              fs.FS
	seen              []string
	keys              []Key
	warnings          []string
	requestedName     string // may be empty
	encodingDiagnosis string // for the last file with a wrong encoding, a Markdown code fence or an invisible character
}

func (r *keyFileReader) withEncodingDiagnosis(err error) error {
	if err == nil || r.encodingDiagnosis == "" {
		return err
	}
	return fmt.Errorf("%w; %s", err, r.encodingDiagnosis)
}

func (r *keyFileReader) readAndParse(file string) error {
	file = path.Clean(file)
	if slices.Contains(r.seen, file) {
		return fmt.Errorf("key file %s includes itself", file)
	}
	if len(r.seen) >= maxIncludes {
		return fmt.Errorf("key file %s: too many included files (limit: %d)", r.seen[0], maxIncludes)
	}
	r.seen = append(r.seen, file)
	text, err := r.readText(file)
	if err != nil {
		return err
	}
	if found, ok := load.DiagnoseText([]byte(text), 0); ok {
		r.encodingDiagnosis = fmt.Sprintf("%s: %v", file, found)
	}
	return r.parseAnyFormat(file, text)
}

func (r *keyFileReader) readText(file string) (string, error) {
	f, err := r.fsys.Open(strings.TrimPrefix(file, "/")) // fs.FS paths have no leading slash
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err // avoid repeating the file name
	}
	if err != nil {
		return "", fmt.Errorf("cannot read key file %s: %w", file, err)
	}
	defer f.Close() //nolint:errcheck // only used for reading
	info, err := f.Stat()
	if err != nil {
		return "", fmt.Errorf("cannot read key file %s: %w", file, err)
	}
	if info.Mode().Perm()&0o004 != 0 {
		r.warnings = append(r.warnings, fmt.Sprintf("key file %s is world-readable: run chmod o-r %s", file, file))
	}
	text, err := io.ReadAll(io.LimitReader(f, maxKeyFileBytes+1))
	if err != nil {
		return "", fmt.Errorf("cannot read key file %s: %w", file, err)
	}
	if len(text) > maxKeyFileBytes {
		return "", fmt.Errorf("key file %s is larger than %d bytes", file, maxKeyFileBytes)
	}
	return string(texts.Decode(text)), nil
}

func (r *keyFileReader) readInclude(file string, line int, other string) error {
	if !path.IsAbs(other) {
		other = path.Join(path.Dir(file), other)
	}
	if err := r.readAndParse(other); err != nil {
		return fmt.Errorf("%s:%d: %w", file, line, err)
	}
	return nil
}

func (r *keyFileReader) addKey(file string, line int, name, algorithm, secret string) error {
	key, err := NewKey(name, algorithm, secret)
	if err != nil {
		return fmt.Errorf("%s:%d: %w", file, line, err)
	}
	for _, k := range r.keys {
		if k.Name == key.Name {
			return fmt.Errorf("%s:%d: duplicate key %s", file, line, key.Name)
		}
	}
	r.keys = append(r.keys, key)
	return nil
}

func (r *keyFileReader) parseAnyFormat(file, text string) error {
	if strings.Contains(text, "\x00") {
		return fmt.Errorf("%s:1: the file is not plain text: save it as UTF-8", file)
	}
	bare := regexp.MustCompile(`(?m)^\s*(#|;|//).*$`).ReplaceAllString(text, "")
	switch {
	case strings.Contains(bare, "Private-key-format:"):
		return r.parsePrivateFile(file, text)
	case regexp.MustCompile(`(?m)^[A-Za-z][\w-]*:(\s|$)`).MatchString(bare):
		return r.parseKnot(file, text)
	case strings.Contains(bare, "{") || regexp.MustCompile(`(?m)^\s*include\s+".*;`).MatchString(bare):
		return r.parseBIND(file, text)
	}
	return r.parseLines(file, text)
}

// parseLines parses one key per line: [algorithm:]name:secret, [algorithm:]name secret, or a dnssec-keygen KEY record.
func (r *keyFileReader) parseLines(file, text string) error {
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") || strings.HasPrefix(line, "//") {
			continue
		}
		if err := r.parseLine(file, number, line); err != nil {
			return err
		}
	}
	return nil
}

func (r *keyFileReader) parseLine(file string, number int, line string) error {
	if m := keyRecordPattern.FindStringSubmatch(line); m != nil {
		secret, _, _ := strings.Cut(m[3], ";") // a comment may follow
		return r.addKeyByAlgorithmNumber(file, number, m[1], m[2], secret)
	}
	name, secret, blank := strings.Cut(strings.Join(strings.Fields(line), " "), " ")
	parts := strings.Split(name, ":")
	if blank {
		parts = append(parts, secret)
	}
	switch len(parts) {
	case 2:
		return r.addKey(file, number, parts[0], "", parts[1])
	case 3:
		return r.addKey(file, number, parts[1], parts[0], parts[2])
	}
	return fmt.Errorf("%s:%d: invalid TSIG key: expected [algorithm:]name:secret, or a key in BIND or Knot DNS format", file, number)
}
