package kustomize

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/hooks"
)

// Released versions hashed the JSON of a profile's Go struct, including its connection settings. The profile's former/ directory keeps
// that JSON, with placeholders for the parts that depend on the topology. Newer profiles have no such files.

// formerDigest returns the digest that commit 15f7125 wrote into saved plans, or "" if the profile did not exist then.
func formerDigest(dir fs.FS, how hooks.ConnectionOptions) (string, error) {
	text, err := readFormerDefinition(dir, "former", hooks.ConnectionOptions{CertDir: how.CertDir})
	if text == "" {
		return "", err
	}
	return hashText(strings.NewReplacer("@advertised@", how.AdvertisedScheme, "/@certificates@", how.CertDir).Replace(text)), nil
}

// releasedDigest returns the digest of commit 94c3d5b9, whose definition includes v1Digest.
func releasedDigest(dir fs.FS, how hooks.ConnectionOptions, former string) (string, error) {
	text, err := readFormerDefinition(dir, "former/94c3d5b9", how)
	if text == "" {
		return "", err
	}
	pairs := []string{"@15f7125@", former, "@advertised@", how.AdvertisedScheme}
	for _, name := range slices.Sorted(maps.Keys(how.CertFiles)) {
		pairs = append(pairs, "/@certificates@/"+name, how.CertFiles[name])
	}
	return hashText(strings.NewReplacer(append(pairs, "/@certificates@", how.CertDir)...).Replace(text)), nil
}

// readFormerDefinition returns the most specific variant of a definition. A variant is missing if it equals a less specific one.
func readFormerDefinition(dir fs.FS, version string, how hooks.ConnectionOptions) (string, error) {
	variants := []string{"plain"}
	if how.CertDir != "" {
		variants = []string{"secure", "plain"}
	}
	if how.UserBase {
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
