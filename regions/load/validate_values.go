package load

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

	"quorate.dev/quorate/internal/texts"
)

// validateSupported rejects a value that is unknown, or known but not supported yet.
func (c validator) validateSupported(path, value string, known []string, supported ...string) {
	switch {
	case !slices.Contains(known, value):
		c.errorf(path, codeUnknownValue, texts.SuggestName(value, known), "%s cannot be %q", path, truncateForMessage(value))
	case !slices.Contains(supported, value):
		c.errorf(path, codeNotSupportedYet, "use "+strings.Join(supported, " or "), "quorate does not support `%s: %s` yet", path, value)
	}
}

// validateEnum rejects an unknown value, and allows an empty one.
func (c validator) validateEnum(path, value string, known []string) {
	if value != "" && !slices.Contains(known, value) {
		c.errorf(path, codeUnknownValue, texts.SuggestName(value, known), "%s cannot be %q", path, truncateForMessage(value))
	}
}

func (c validator) validateDNSLabel(path, value, code string) bool {
	if len(validation.IsDNS1123Label(value)) == 0 {
		return true
	}
	c.errorf(path, code, "use at most 63 lower-case letters, digits and hyphens, starting and ending with a letter or digit (RFC 1123)",
		"%q is not a valid DNS label", truncateForMessage(value))
	return false
}

func (c validator) validateDuration(path, value string, minimum time.Duration) {
	d, err := time.ParseDuration(value)
	switch {
	case err != nil:
		c.errorf(path, codeInvalidDuration, DurationHint(value), "%q is not a valid duration", truncateForMessage(value))
	case d < minimum:
		c.errorf(path, codeInvalidDuration, "use at least "+minimum.String(), "%s is too short", value)
	}
}

// validateImage checks an image reference, and warns if it is not pinned to a version.
func (c validator) validateImage(path, image string) {
	ref, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		hint := "use the form registry/name:tag"
		if errors.Is(err, reference.ErrNameContainsUppercase) {
			hint = "use a lower-case image name"
		}
		c.errorf(path, codeInvalidImage, hint, "%q is not a valid image reference: %v", truncateForMessage(image), err)
		return
	}
	if _, ok := ref.(reference.Digested); ok {
		return
	}
	tagged, ok := ref.(reference.Tagged)
	switch {
	case !ok:
		c.warnf(path, codeImageNotPinned, "add a version tag", "image %q has no tag", truncateForMessage(image))
	case tagged.Tag() == "latest":
		c.warnf(path, codeImageNotPinned, "use a version tag",
			"the image tag \"latest\" is not pinned: the version depends on when each node pulls the image")
	}
}

// validateHostPort accepts an IP address or a DNS name as the host.
func (c validator) validateHostPort(path, value string) {
	host, port, err := net.SplitHostPort(value)
	number, portErr := strconv.ParseUint(port, 10, 16)
	_, ipErr := netip.ParseAddr(host)
	isName := len(validation.IsDNS1123Subdomain(host)) == 0 && !hasOverlongLabel(host) && !looksLikeIPv4(host)
	if err != nil || portErr != nil || number == 0 || ipErr != nil && !isName {
		c.errorf(path, codeInvalidAddress, "use host:port, such as 10.96.0.53:53 or [fd00::53]:53", "%q is not of the form host:port",
			truncateForMessage(value))
	}
}

// validateNamespace skips an inherited namespace, which was checked at its source.
func (c validator) validateNamespace(path, value string, explicit bool) {
	if !explicit {
		return
	}
	if c.validateDNSLabel(path, value, codeInvalidNamespace) && strings.HasPrefix(value, "kube-") {
		c.errorf(path, codeReservedNamespace, "use a dedicated namespace for the database",
			"namespace %q is reserved: the prefix kube- is for Kubernetes system namespaces", value)
	}
}
