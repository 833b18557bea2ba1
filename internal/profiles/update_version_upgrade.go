package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"
)

// Upgrade describes how the database changes version. Versions are read from the image tag.
type Upgrade struct {
	// MinorUpgradeAdvice is optional advice for a minor or major upgrade.
	MinorUpgradeAdvice string `yaml:"minorUpgradeAdvice"`
	// Version reads the minor version of the data, such as 3.7, in a database without Finalization. DowngradeAdvice explains how to
	// downgrade the data.
	Version         *Hook  `yaml:"version"`
	DowngradeAdvice string `yaml:"downgradeAdvice"`
	// Path is nil if any version can be upgraded to any newer one.
	Path *UpgradePath `yaml:"path"`
	// Finalization is nil if finalization cannot be deferred.
	Finalization *Finalization `yaml:"finalization"`
	// ImageCheck is nil if a new image is not tested before the replicas run it.
	ImageCheck *ImageCheck `yaml:"imageCheck" json:",omitempty"`
}

// UpgradePath lists the versions that an upgrade must not skip.
type UpgradePath struct {
	// Stops are those versions, oldest first. To upgrade past a stop's minor version, the database must run the stop or a newer release.
	// A stop without a patch number (v25.4) accepts any patch release.
	Stops []string `yaml:"stops"`
	// KnownTo is the newest minor version for which Stops is complete.
	KnownTo string `yaml:"knownTo"`
}

// Finalization is the last phase of an upgrade, which migrates the data once every replica runs the new version. Until then the upgrade
// can be rolled back. The commands can run in any replica.
type Finalization struct {
	// Setting is the display name of the setting that pins the data version.
	Setting string `yaml:"setting" json:"-"`
	// Version reads the data version, such as 25.4. It yields no value during finalization.
	Version Hook `yaml:"version"`
	// Pinned reads the pinned data version. It yields no value if none is pinned.
	Pinned Hook `yaml:"pinned"`
	// Pin pins the data to its current version, {target}.
	Pin Hook `yaml:"pin"`
	// Unpin unpins the data version.
	Unpin Hook `yaml:"unpin"`
	// Manual is nil if the database always finalizes automatically.
	Manual *ManualFinalization `yaml:"manual"`
	// MaxDuration is the longest expected finalization time, as a Go duration. If empty, the step timeout applies.
	MaxDuration string `yaml:"maxDuration"`
	// Blocked is a message that explains what can block finalization.
	Blocked string `yaml:"blocked"`
	// Blockers are checked before the upgrade starts.
	Blockers []FinalizationBlocker `yaml:"blockers"`
}

// ManualFinalization has the commands for a database whose automatic finalization is disabled.
type ManualFinalization struct {
	// Show yields a value if automatic finalization is disabled.
	Show Hook `yaml:"show"`
	// Finalize migrates the data to the version {target}. It may block until its timeout.
	Finalize Hook `yaml:"finalize"`
}

// ParsedMaxDuration returns the parsed MaxDuration, or 0 if it is unset.
func (f Finalization) ParsedMaxDuration() time.Duration {
	if f.MaxDuration == "" {
		return 0
	}
	return parseDurationOrZero(f.MaxDuration)
}

// FinalizationBlocker is a query for a condition that would block the finalization of an upgrade.
type FinalizationBlocker struct {
	Hook `yaml:",inline"`
	// Message is the message for each match, which replaces {value}.
	Message string `yaml:"message"`
	// Host is an optional regular expression whose group captures the host that {value} belongs to, in the same output.
	Host string `yaml:"host"`
	// Description describes the check in the warning for a failed query. It is empty if another blocker runs the same query.
	Description string `yaml:"description"`
	// Blocking is true if finalization cannot complete while there is a match.
	Blocking bool `yaml:"blocking"`
}

func (f Finalization) validate(fieldPath string, port int) []error {
	errs := slices.Concat(f.Version.validate(fieldPath+".version", port), f.Pinned.validate(fieldPath+".pinned", port),
		f.Pin.validateWithTarget(fieldPath+".pin", port), f.Unpin.validate(fieldPath+".unpin", port))
	if f.Manual != nil {
		errs = slices.Concat(errs, f.Manual.Show.validate(fieldPath+".manual.show", port),
			f.Manual.Finalize.validateWithTarget(fieldPath+".manual.finalize", port))
	}
	if f.MaxDuration != "" {
		errs = append(errs, validateDuration(fieldPath+".maxDuration", f.MaxDuration)...)
	}
	for i, o := range f.Blockers {
		at := fmt.Sprintf("%s.blockers[%d]", fieldPath, i)
		errs = append(errs, o.validate(at, port)...)
		if o.Value == "" || o.Message == "" {
			errs = append(errs, errors.New(at+": the fields \"value\" and \"message\" are required"))
		}
		if re, err := regexp.Compile(strings.ReplaceAll(o.Host, "{value}", "")); err != nil || o.Host != "" && re.NumSubexp() != 1 {
			errs = append(errs, fmt.Errorf("%s.host: %q is not a regular expression with one capture group", at, o.Host))
		}
	}
	return errs
}

func (u Upgrade) validate(fieldPath string, port int) []error {
	var errs []error
	if u.Finalization != nil {
		errs = u.Finalization.validate(fieldPath+".finalization", port)
	}
	if u.Version != nil {
		errs = append(errs, u.Version.validate(fieldPath+".version", port)...)
	}
	if u.Path != nil {
		errs = append(errs, u.Path.validate(fieldPath+".path")...)
	}
	return append(errs, u.ImageCheck.validate(fieldPath+".imageCheck", port)...)
}

func (p UpgradePath) validate(fieldPath string) []error {
	if len(p.Stops) == 0 {
		return []error{errors.New(fieldPath + ".stops is empty")}
	}
	var errs []error
	for i, stop := range p.Stops {
		if !semver.IsValid(stop) || i > 0 && semver.Compare(p.Stops[i-1], stop) >= 0 {
			errs = append(errs, fmt.Errorf("%s.stops[%d]: %q must be a version such as v3.6 or v3.6.11, and newer than the previous "+
				"entry", fieldPath, i, stop))
		}
	}
	if semver.MajorMinor(p.KnownTo) != p.KnownTo || semver.Compare(p.Stops[len(p.Stops)-1], p.KnownTo) > 0 {
		errs = append(errs, fmt.Errorf("%s.knownTo: %q must be a minor version such as v3.7, and not older than the last entry in "+
			"\"stops\"", fieldPath, p.KnownTo))
	}
	return errs
}
