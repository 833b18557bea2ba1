package scripts

import (
	"compress/zlib"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"path"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// Scripts that are too large for client-side apply are packed (docs/decisions/postgresql.md). Each keeps its key in the ConfigMap, with a
// stub that runs its compressed copy, so a patch of that key replaces the script.
const (
	// PackKey is the key with the compressed scripts. docs/reference/formats.md has its format.
	PackKey = "_packed.txt"
	// packedDir has the pack and its loader: beside base/ in a profile, and below it, with the stubs, in a rendering.
	packedDir  = "packed"
	packHeader = "quorate-packed-scripts 1."
	// maxUnpackedBytes bounds a pack from a user's base.
	maxUnpackedBytes = 16 << 20
)

func stub(name string) string { return `import _packed; _packed.run('` + name + `', globals())` + "\n" }

// IsStub reports whether a key of the ConfigMap only runs its packed script.
func IsStub(name, content string) bool { return content == stub(name) }

// packEntry is one script of a pack, in the order of the stream.
type packEntry struct {
	name string
	size uint64
	// sourceChecksum is the CRC-32 of the readable script, which also has the comments.
	sourceChecksum string
}

// parsePack returns the index, and the stream in base64.
func parsePack(text string) ([]packEntry, string, error) {
	lines := strings.SplitN(text, "\n", 3)
	if len(lines) < 3 || !strings.HasPrefix(lines[0], packHeader) {
		return nil, "", errors.New("its format is unknown")
	}
	var index []packEntry
	for entry := range strings.FieldsSeq(lines[1]) {
		fields := strings.Split(entry, ":")
		if len(fields) != 3 {
			return nil, "", errors.New("its index is invalid")
		}
		size, err := strconv.ParseUint(fields[1], 10, 32)
		if err != nil {
			return nil, "", errors.New("its index has an invalid size")
		}
		index = append(index, packEntry{fields[0], size, fields[2]})
	}
	return index, lines[2], nil
}

// Unpacked returns the files with the code of each packed script in place of its stub.
func (f Files) Unpacked() (Files, error) {
	text, isPacked := f[PackKey]
	if !isPacked {
		return f, nil
	}
	byStub, err := unpack(text)
	if err != nil {
		return nil, fmt.Errorf("cannot read the key %s of the scripts' ConfigMap: %w. Remove any patch of that key, or copy it again "+
			"from the output of `quorate render`", PackKey, err)
	}
	out := maps.Clone(f)
	for name, content := range f {
		if code, isStub := byStub[content]; isStub {
			out[name] = code
		}
	}
	return out, nil
}

func unpack(text string) (byStub map[string]string, _ error) {
	index, encoded, err := parsePack(text)
	if err != nil {
		return nil, err
	}
	reader, err := zlib.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(encoded)))
	if err != nil {
		return nil, err
	}
	stream, err := io.ReadAll(io.LimitReader(reader, maxUnpackedBytes))
	if err != nil {
		return nil, err
	}
	byStub = map[string]string{}
	for _, e := range index {
		if e.size > uint64(len(stream)) {
			return nil, errors.New("it is shorter than its index")
		}
		byStub[stub(e.name)], stream = string(stream[:e.size]), stream[e.size:]
	}
	return byStub, nil
}

// RenderPacked adds a profile's pack, loader and stubs to the rendered base in dir. It does nothing if the profile has no pack.
func RenderPacked(files map[string][]byte, profile fs.FS, dir string) error {
	names, _ := fs.Glob(profile, packedDir+"/_packed.*") // the pattern is valid
	if len(names) == 0 {
		return nil
	}
	for _, name := range names {
		data, err := fs.ReadFile(profile, name)
		if err != nil {
			return fmt.Errorf("cannot read the profile's packed scripts: %w", err)
		}
		files[path.Join(dir, name)] = data
	}
	index, _, err := parsePack(string(files[path.Join(dir, packedDir, PackKey)]))
	if err != nil {
		return fmt.Errorf("cannot read the profile's packed scripts: %w", err)
	}
	for _, e := range index {
		files[path.Join(dir, packedDir, e.name)] = []byte(stub(e.name))
	}
	return nil
}

// UseEditedSources replaces the stub of each script that was edited after it was packed, as in a copy of a rendered base, with that script.
func UseEditedSources(files map[string][]byte) {
	for name, pack := range files {
		dir, isPack := strings.CutSuffix(name, "/"+packedDir+"/"+PackKey)
		if !isPack {
			continue
		}
		index, _, _ := parsePack(string(pack)) // a file of another format is left alone
		for _, e := range index {
			source, hasSource := files[path.Join(dir, e.name)]
			stubPath := path.Join(dir, packedDir, e.name)
			if hasSource && IsStub(e.name, strings.ReplaceAll(string(files[stubPath]), "\r", "")) &&
				fmt.Sprintf("%08x", crc32.ChecksumIEEE(source)) != e.sourceChecksum {
				files[stubPath] = source
			}
		}
	}
}

// IsBuiltin reports whether a key has the content that a built-in profile gives it.
func IsBuiltin(name, content string) bool {
	if IsStub(name, content) {
		return true
	}
	all, _ := fs.ReadDir(profiles.FS(), ".") // it is embedded
	for _, profile := range all {
		for _, dir := range []string{"base", packedDir} {
			if data, err := fs.ReadFile(profiles.FS(), path.Join(profile.Name(), dir, name)); err == nil && string(data) == content {
				return true
			}
		}
	}
	return false
}
