package profiles

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

// Released versions hashed the JSON of a profile's Go struct, including its connection settings. The profile's former/ directory keeps
// that JSON, with placeholders for the parts that depend on the topology. Newer profiles have no such files.

// legacyDigestV1 returns the digest that commit 15f7125 wrote into saved plans, or "" if the profile did not exist then.
func legacyDigestV1(dir fs.FS, opts ConnectionOptions) (string, error) {
	text, err := readLegacyDefinition(dir, "former", ConnectionOptions{CertDir: opts.CertDir})
	if text == "" {
		return "", err
	}
	return hashText(strings.NewReplacer("@advertised@", opts.AdvertisedScheme, "/@certificates@", opts.CertDir).Replace(text)), nil
}

// legacyDigestV2 returns the digest of commit 94c3d5b9, whose definition includes v1Digest.
func legacyDigestV2(dir fs.FS, opts ConnectionOptions, v1Digest string) (string, error) {
	text, err := readLegacyDefinition(dir, "former/94c3d5b9", opts)
	if text == "" {
		return "", err
	}
	pairs := []string{"@15f7125@", v1Digest, "@advertised@", opts.AdvertisedScheme}
	for _, name := range slices.Sorted(maps.Keys(opts.CertFiles)) {
		pairs = append(pairs, "/@certificates@/"+name, opts.CertFiles[name])
	}
	return hashText(strings.NewReplacer(append(pairs, "/@certificates@", opts.CertDir)...).Replace(text)), nil
}

// readLegacyDefinition returns the most specific variant of a definition. A variant is missing if it equals a less specific one.
func readLegacyDefinition(dir fs.FS, version string, opts ConnectionOptions) (string, error) {
	variants := []string{"plain"}
	if opts.CertDir != "" {
		variants = []string{"secure", "plain"}
	}
	if opts.UserBase {
		variants = slices.Insert(variants, 0, variants[0]+"-base")
	}
	for _, variant := range variants {
		text, err := fs.ReadFile(dir, path.Join(version, variant+".json"))
		if err == nil {
			return string(text), nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("cannot read the database profile as an earlier version of quorate defined it: %w", err)
		}
	}
	return "", nil
}
