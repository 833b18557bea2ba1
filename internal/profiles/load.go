package profiles

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/lists"
)

// Names returns the names of the built-in profiles, sorted, without reading the profiles.
func Names() []string {
	entries, err := fs.ReadDir(profileFS, ".")
	if err != nil {
		return nil // the tree is embedded, so there is always a root
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names
}

// Of returns a built-in profile, or false if it does not exist. Its commands have no connection settings; to run them, use Load. The
// result is shared, so do not modify the values that it refers to.
func Of(name string) (Profile, bool) {
	i := slices.Index(builtinNames, name)
	if i < 0 {
		return Profile{}, false
	}
	return builtinLoaders[i](), true
}

// All returns all built-in profiles as Of does, sorted by name.
func All() []Profile { return slices.Collect(Each) }

// Each yields the same as All, but parses only the profiles that the loop reaches.
func Each(yield func(Profile) bool) {
	for _, load := range builtinLoaders {
		if !yield(load()) {
			return
		}
	}
}

// Each profile is parsed on first use, because most commands need at most one.
//
//nolint:gochecknoglobals // embedded files are immutable
var (
	builtinNames   = Names()
	builtinLoaders = lists.Map(builtinNames, func(name string) func() Profile {
		return sync.OnceValue(func() Profile {
			p, err := readBuiltin(name, ConnectionOptions{})
			if err != nil {
				panic(fmt.Sprintf("embedded profile %s: %v", name, err)) // the tests parse every profile
			}
			return p
		})
	})
)

func readBuiltin(name string, opts ConnectionOptions) (Profile, error) {
	dir, err := fs.Sub(profileFS, name)
	if err != nil {
		return Profile{}, err
	}
	data, err := fs.ReadFile(dir, FileName)
	if err != nil {
		return Profile{}, err
	}
	exists := func(name string) bool { _, err := fs.Stat(dir, name); return err == nil }
	p, err := decodeBuiltin(data, opts)
	p.templates, p.hasManifests, p.hasReadReplicas = dir, exists("base"), exists(ReadReplicasDir)
	return p, err
}

// Load returns a built-in profile whose commands connect as opts specifies. The error for an unknown name lists the available profiles.
func Load(name string, opts ConnectionOptions) (Profile, error) {
	if !slices.Contains(builtinNames, name) {
		return Profile{}, fmt.Errorf("unknown profile %q; built-in profiles: %s", name, strings.Join(builtinNames, ", "))
	}
	p, err := readBuiltin(name, opts)
	if err := checkDecoded(p, err, path.Join("profiles", name, FileName)); err != nil {
		return Profile{}, err
	}
	v1Digest, err := legacyDigestV1(p.templates, opts)
	if v1Digest == "" {
		return p, err
	}
	p.CompatibleDigests = append(p.CompatibleDigests, v1Digest)
	p.legacyDigest, err = legacyDigestV2(p.templates, opts, v1Digest)
	return p, err
}

// Load returns the profile with commands that connect as opts specifies. dir is the profile's directory in errors.
func (s *Source) Load(dir string, opts ConnectionOptions) (Profile, error) {
	p, err := Decode(s.Definition, opts)
	if err := checkDecoded(p, err, path.Join(dir, FileName)); err != nil {
		return Profile{}, err
	}
	p.sourceDigest, p.legacyDigest = s.Digest, s.LiteralDigest
	return p, nil
}

// checkDecoded returns the error of decoding or validating a file.
func checkDecoded(p Profile, decodeErr error, file string) error {
	if decodeErr != nil {
		return fmt.Errorf("cannot decode %s: %w", file, decodeErr)
	}
	if err := errors.Join(p.Validate()...); err != nil {
		return fmt.Errorf("invalid profile %s: %w", file, err)
	}
	return nil
}
