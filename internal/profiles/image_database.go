package profiles

import (
	"path"
	"slices"
	"strings"
)

// MatchesImage reports whether an image's name, without its registry, path and tag, has a word of the profile's name, title or example
// image. A profile without an example image is for no particular database, and matches none.
func (f Profile) MatchesImage(image string) bool {
	if f.Topology.Image == "" {
		return false
	}
	own := slices.Concat(splitWords(f.Name), splitWords(f.CommandLine.Title), imageNameWords(f.Topology.Image))
	return slices.ContainsFunc(imageNameWords(image), func(word string) bool { return slices.Contains(own, word) })
}

// NamedByImage returns the sorted names of the built-in profiles that match an image.
func NamedByImage(image string) []string {
	var names []string
	for f := range Each {
		if f.MatchesImage(image) {
			names = append(names, f.Name)
		}
	}
	return names
}

func imageNameWords(image string) []string {
	return splitWords(path.Base(ParseImage(image).Repository))
}

func splitWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return r < 'a' || r > 'z' })
}
