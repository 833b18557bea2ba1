package profiles

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"regexp"
)

// compatibleDigestsPattern matches the field that only a built-in profile may have, and the comment above it.
var compatibleDigestsPattern = regexp.MustCompile(`(?m)(^#.*\n)*^compatibleDigests:.*\n`)

// StartingPoint returns the profile.yaml of a built-in profile, in the form that a user's directory can hold.
func StartingPoint(name string) ([]byte, error) {
	data, err := fs.ReadFile(profileFS, path.Join(name, FileName))
	if err != nil {
		return nil, fmt.Errorf("cannot read built-in profile %q: %w", name, err)
	}
	header := "# A copy of quorate's built-in profile \"" + name + "\". Save it as DIRECTORY/" + FileName + ", then set\n" +
		"# spec.profile to the directory and spec.base to your manifests. See `quorate explain reference/profiles`.\n#\n"
	return append([]byte(header), compatibleDigestsPattern.ReplaceAll(data, nil)...), nil
}

// ExampleManifests returns the files of a kustomize directory that can stand in for the user's manifests, by name. The result is empty if
// the profile has none.
func ExampleManifests(profile, deployment string) map[string][]byte {
	dir, files := profile+"/example", map[string][]byte{}
	entries, _ := fs.ReadDir(profileFS, dir) // an embedded path can only be missing
	for _, e := range entries {
		data, _ := fs.ReadFile(profileFS, path.Join(dir, e.Name()))
		files[e.Name()] = bytes.ReplaceAll(data, []byte("DEPLOYMENT"), fmt.Appendf(nil, "%q", deployment))
	}
	return files
}
