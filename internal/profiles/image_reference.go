package profiles

import (
	"cmp"
	"strings"

	"github.com/distribution/reference"
)

// Image is a container image reference, in the parts in which it was written.
type Image struct{ Repository, Tag, Digest string }

// ParseImage splits a reference. An invalid one becomes the Repository as a whole.
func ParseImage(image string) Image {
	parts := reference.ReferenceRegexp.FindStringSubmatch(image)
	if parts == nil {
		return Image{Repository: image}
	}
	return Image{Repository: parts[1], Tag: parts[2], Digest: parts[3]}
}

// ShortImage returns an image's tag, or else its digest without the algorithm, or else the whole image.
func ShortImage(image string) string {
	parsed := ParseImage(image)
	_, digest, _ := strings.Cut(parsed.Digest, ":")
	return cmp.Or(parsed.Tag, digest, image)
}

// ShortImages shortens two images of the same repository, as long as that still tells them apart.
func ShortImages(a, b string) (string, string) {
	if ParseImage(a).Repository == ParseImage(b).Repository && ShortImage(a) != ShortImage(b) {
		return ShortImage(a), ShortImage(b)
	}
	return a, b
}
