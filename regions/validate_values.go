package regions

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distribution/reference"
	"k8s.io/apimachinery/pkg/util/validation"
)

// supported rejects a value that is unknown, or known but not supported yet.
func (c checker) supported(path, value string, known []string, built ...string) {
	switch {
	case !slices.Contains(known, value):
		c.errorf(path, codeUnknownValue, suggest(value, known), "%s cannot be %q", path, shorten(value))
	case !slices.Contains(built, value):
		c.errorf(path, codeNotSupportedYet, "use "+strings.Join(built, " or "), "quorate does not support `%s: %s` yet", path, value)
	}
}

// oneOf rejects an unknown value, and allows an empty one.
func (c checker) oneOf(path, value string, known []string) {
	if value != "" && !slices.Contains(known, value) {
		c.errorf(path, codeUnknownValue, suggest(value, known), "%s cannot be %q", path, shorten(value))
	}
}

func (c checker) label(path, value, code string) bool {
	if len(validation.IsDNS1123Label(value)) == 0 {
		return true
	}
	c.errorf(path, code, "use at most 63 lower-case letters, digits and hyphens, starting and ending with a letter or digit (RFC 1123)",
		"%q is not a valid DNS label", shorten(value))
	return false
}

func (c checker) duration(path, value string, least time.Duration) {
	d, err := time.ParseDuration(value)
	switch {
	case err != nil:
		c.errorf(path, codeInvalidDuration, DurationHint(value), "%q is not a valid duration", shorten(value))
	case d < least:
		c.errorf(path, codeInvalidDuration, "use at least "+least.String(), "%s is too short", value)
	}
}

// image checks an image reference, and warns if it is not pinned to a version.
func (c checker) image(path, image string) {
	ref, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		hint := "use the form registry/name:tag"
		if errors.Is(err, reference.ErrNameContainsUppercase) {
			hint = "use a lower-case image name"
		}
		c.errorf(path, codeInvalidImage, hint, "%q is not a valid image reference: %v", shorten(image), err)
		return
	}
	if _, ok := ref.(reference.Digested); ok {
		return
	}
	tagged, ok := ref.(reference.Tagged)
	switch {
	case !ok:
		c.warnf(path, codeImageNotPinned, "add a version tag", "image %q has no tag", shorten(image))
	case tagged.Tag() == "latest":
		c.warnf(path, codeImageNotPinned, "use a version tag",
			"the image tag \"latest\" is not pinned: the version depends on when each node pulls the image")
	}
}

// address accepts an IP address or a DNS name as the host.
func (c checker) address(path, value string) {
	host, port, err := net.SplitHostPort(value)
	number, portErr := strconv.ParseUint(port, 10, 16)
	_, ipErr := netip.ParseAddr(host)
	isName := len(validation.IsDNS1123Subdomain(host)) == 0 && !longLabel(host) && !looksLikeIPv4(host)
	if err != nil || portErr != nil || number == 0 || ipErr != nil && !isName {
		c.errorf(path, codeInvalidAddress, "use host:port, such as 10.96.0.53:53 or [fd00::53]:53", "%q is not of the form host:port",
			shorten(value))
	}
}

// namespace skips an inherited namespace, which was checked at its source.
func (c checker) namespace(path, value string, own bool) {
	if !own {
		return
	}
	if c.label(path, value, codeInvalidNamespace) && strings.HasPrefix(value, "kube-") {
		c.errorf(path, codeReservedNamespace, "use a dedicated namespace for the database",
			"namespace %q is reserved: the prefix kube- is for Kubernetes system namespaces", value)
	}
}
