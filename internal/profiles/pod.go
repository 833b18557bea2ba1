package profiles

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// Layout is the only arrangement of replicas for which a database keeps its guarantee.
type Layout struct {
	// Regions is the required number of regions, and ReplicasPerRegion the required number of replicas in each. Zero allows any.
	Regions           int `yaml:"regions"`
	ReplicasPerRegion int `yaml:"replicasPerRegion"`
	// Reason is shown if a topology has another layout.
	Reason string `yaml:"reason"`
}

func (l Layout) validate(fieldPath string) []error {
	if l != (Layout{}) && (l.Regions < 0 || l.ReplicasPerRegion < 0 || l.Regions+l.ReplicasPerRegion == 0 || l.Reason == "") {
		return []error{errors.New(fieldPath + `: set "reason", and "regions" or "replicasPerRegion" to a positive number`)}
	}
	return nil
}

// MemberName describes the name by which a database knows a member. Read replicas are not members.
type MemberName struct {
	// Format is the name, with the placeholders {pod} and {cluster}.
	Format string `yaml:"format"`
	// MaxBytes is its greatest length.
	MaxBytes int `yaml:"maxBytes"`
	// Reason says what happens to a member with a longer name.
	Reason string `yaml:"reason"`
}

// Expand returns a member's name, and the number of bytes by which it is too long.
func (n MemberName) Expand(pod, cluster string) (name string, excess int) {
	name = strings.NewReplacer("{pod}", pod, "{cluster}", cluster).Replace(n.Format)
	return name, max(0, len(name)-n.MaxBytes)
}

func (n MemberName) validate(fieldPath string) []error {
	rest, _ := n.Expand("", "")
	if n != (MemberName{}) && (rest == n.Format || strings.Contains(rest, "{") || n.MaxBytes < 1 || n.Reason == "") {
		return []error{errors.New(fieldPath + `: set "maxBytes", "reason", and a "format" with {pod}, {cluster} or both`)}
	}
	return nil
}

// Sidecar is a further container that holds part of the database's state.
type Sidecar struct {
	// Name is the container's name. In built-in manifests it is also the name of its volumeClaimTemplate.
	Name string `yaml:"name"`
	// MinVersion is the oldest supported version, such as v3.6. Versions are read from the image tag.
	MinVersion string `yaml:"minVersion"`
	// UpgradePath lists the versions that an upgrade must not skip. With it, a downgrade to an earlier minor version is refused once no
	// replica runs that version.
	UpgradePath *UpgradePath `yaml:"upgradePath"`
	// Images are rules that warn about an image with which the built-in manifests probably cannot start.
	Images []ValueRule `yaml:"images" json:"-"`
	// Image is an example for spec.sidecars. StorageSize, Requests and Limits are its defaults. Only built-in manifests use these.
	Image       string            `yaml:"image" json:"-"`
	StorageSize string            `yaml:"storageSize"`
	Requests    map[string]string `yaml:"requests"`
	Limits      map[string]string `yaml:"limits"`
}

func validateSidecars(fieldPath string, sidecars []Sidecar) (errs []error) {
	for i, s := range sidecars {
		at := fmt.Sprintf("%s[%d]", fieldPath, i)
		isRepeated := slices.ContainsFunc(sidecars[:i], func(o Sidecar) bool { return o.Name == s.Name })
		if !containerNamePattern.MatchString(s.Name) || isRepeated {
			errs = append(errs, fmt.Errorf("%s.name: %q is not a valid, unique container name", at, s.Name))
		}
		if s.MinVersion != "" && !semver.IsValid(s.MinVersion) {
			errs = append(errs, fmt.Errorf("%s.minVersion: %q is not a version such as v3.6", at, s.MinVersion))
		}
		errs = append(errs, validateValueRules(at+".images", s.Images)...)
		if s.UpgradePath != nil {
			errs = append(errs, s.UpgradePath.validate(at+".upgradePath")...)
		}
	}
	return errs
}

var secretVariablePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,62}$`)

func validateGeneratedSecrets(fieldPath string, names []string) (errs []error) {
	for i, name := range names {
		if !secretVariablePattern.MatchString(name) || slices.Contains(names[:i], name) {
			errs = append(errs, fmt.Errorf("%s[%d]: %q is not a valid, unique name for an environment variable", fieldPath, i, name))
		}
	}
	return errs
}

// PlaceholderBootstrap is true in an image check that precedes the creation of an empty database, and false in any other.
const PlaceholderBootstrap = "{bootstrap}"

// ImageCheck tests a new database image before any replica runs it.
type ImageCheck struct {
	// Current is optional. It runs in a replica, and its value becomes {target} in Run. In an installation, {target} is empty.
	Current *Hook `yaml:"current"`
	// Run runs in a temporary pod with the new image, without volumes or variables. If it fails, its last output is the reason.
	// It may use {configuration} and {bootstrap}.
	Run Hook `yaml:"run"`
	// Scripts are keys of the ConfigMap that `scripts` describes. Their desired contents become further arguments of Run.
	Scripts []string `yaml:"scripts"`
	// VersionInTag is optional. Its first group captures, from an image's tag, a version that an update cannot change. A rehearsal cannot
	// run the check, so it compares these instead.
	VersionInTag string `yaml:"versionInTag" json:"-"`
}

// VersionOf returns what VersionInTag captures from an image's tag, or "".
func (c *ImageCheck) VersionOf(image string) string {
	if c == nil || c.VersionInTag == "" {
		return ""
	}
	name, _, _ := strings.Cut(image, "@")
	_, tag, _ := strings.Cut(path.Base(name), ":")
	if match := regexp.MustCompile(c.VersionInTag).FindStringSubmatch(tag); match != nil {
		return match[1]
	}
	return ""
}

func (c *ImageCheck) validate(fieldPath string, port int) []error {
	if c == nil {
		return nil
	}
	errs := c.Run.WithPlaceholders(PlaceholderConfiguration, "", PlaceholderBootstrap, "").validateWithTarget(fieldPath+".run", port)
	if c.Run.HTTP != nil || c.Run.Container != "" {
		errs = append(errs, errors.New(fieldPath+`.run: supports only "argv" and "timeout"`))
	}
	if pattern, err := regexp.Compile(c.VersionInTag); c.VersionInTag != "" && (err != nil || pattern.NumSubexp() == 0) {
		errs = append(errs, errors.New(fieldPath+".versionInTag: must be a regular expression with a group"))
	}
	return append(errs, c.Current.validateQuery(fieldPath+".current", port)...)
}

// validateQuery validates an optional hook that must yield a value.
func (h *Hook) validateQuery(fieldPath string, port int) []error {
	if h == nil {
		return nil
	}
	errs := h.validate(fieldPath, port)
	if h.Value+h.ValueField == "" {
		errs = append(errs, errors.New(fieldPath+`: the field "value" or "valueField" is missing`))
	}
	return errs
}
