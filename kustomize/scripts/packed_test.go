package scripts

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

// storedPack has the scripts "A = 1  # one\n" and "B = 22\n".
const storedPack = "quorate-packed-scripts 1.0\na.py:6:4dd670db b.py:7:9a9de180\neNpzVLBVMORyApJGRlwAEAUCJw==\n"

func TestPackFormat(t *testing.T) {
	t.Parallel()
	const stubOfA, stubOfB = "import _packed; _packed.run('a.py', globals())\n", "import _packed; _packed.run('b.py', globals())\n"
	for _, pack := range []string{storedPack, strings.ReplaceAll(storedPack, "\n", "\r\n")} {
		got, err := Files{PackKey: pack, "a.py": stubOfA, "b.py": "patched", "moved.py": stubOfB}.Unpacked()
		assert.NilError(t, err)
		assert.DeepEqual(t, got, Files{PackKey: pack, "a.py": "A = 1\n", "b.py": "patched", "moved.py": "B = 22\n"})
	}
	plain, err := Files{"a.py": "A"}.Unpacked()
	assert.NilError(t, err)
	assert.DeepEqual(t, plain, Files{"a.py": "A"})

	for from, to := range map[string]string{
		storedPack: "", " 1.0": " 2.0", ":6:": ":7:", ":7:": ":-1:", ":4dd670db": "", "eNpz": "AAAA", "AUCJw==": "AUCAA==",
	} {
		_, err := Files{PackKey: strings.Replace(storedPack, from, to, 1)}.Unpacked()
		assert.Check(t, err != nil, from)
	}
}

func TestEditedSourceReplacesOnlyItsStub(t *testing.T) {
	t.Parallel()
	rendered := map[string][]byte{"base/a.py": []byte("A = 1  # one\n"), "base/b.py": []byte("B = 22\n")}
	assert.NilError(t, RenderPacked(rendered, fstest.MapFS{"packed/" + PackKey: {Data: []byte(storedPack)}}, "base"))
	for name, c := range map[string]struct {
		edits map[string]string
		want  string
	}{
		"unedited":               {nil, stub("a.py")},
		"edited source":          {map[string]string{"base/a.py": "A = 2\n"}, "A = 2\n"},
		"edited stub":            {map[string]string{"base/packed/a.py": "A = 3\n"}, "A = 3\n"},
		"edited source and stub": {map[string]string{"base/a.py": "A = 2\n", "base/packed/a.py": "A = 3\n"}, "A = 3\n"},
		"unknown format":         {map[string]string{"base/a.py": "A = 2\n", "base/packed/" + PackKey: "?"}, stub("a.py")},
	} {
		files := maps.Clone(rendered)
		for file, text := range c.edits {
			files[file] = []byte(text)
		}
		UseEditedSources(files)
		assert.Check(t, string(files["base/packed/a.py"]) == c.want && IsStub("b.py", string(files["base/packed/b.py"])), name)
	}
}

func TestBuiltinPacksAreCurrent(t *testing.T) {
	t.Parallel()
	packs, err := fs.Glob(profiles.FS(), "*/packed/"+PackKey)
	assert.Assert(t, err == nil && len(packs) > 0)
	for _, name := range packs {
		pack, err := fs.ReadFile(profiles.FS(), name)
		assert.NilError(t, err)
		index, _, err := parsePack(string(pack))
		assert.NilError(t, err)
		code, err := unpack(string(pack))
		assert.NilError(t, err)
		for _, e := range index {
			source, err := fs.ReadFile(profiles.FS(), path.Join(name, "../../base", e.name))
			assert.NilError(t, err)
			checksum := fmt.Sprintf("%08x", crc32.ChecksumIEEE(source))
			assert.Check(t, checksum == e.sourceChecksum, "%s has changed: run `make generate`", e.name)
			assert.Check(t, strings.Count(code[stub(e.name)], "\n") == strings.Count(string(source), "\n"), e.name)
		}
	}
}
