package hooks

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"
)

// Upgrade is what is known about a change of the database's version, as told by the tag of its image.
type Upgrade struct {
	// Minor is a sentence about going to a higher minor or major version; empty: nothing to say.
	Minor string `yaml:"minor"`
	// Version reads the minor version that the data has, such as 3.7, in a database without a Finalization. Lower says how people make
	// the data readable for the former version again.
	Version *Hook  `yaml:"version"`
	Lower   string `yaml:"lower"`
	// Path is nil if a database may go from any version to any newer one.
	Path *UpgradePath `yaml:"path"`
	// Finalization is nil if the database has no finalization that can be delayed.
	Finalization *Finalization `yaml:"finalization"`
}

// UpgradePath says which versions an update must not skip.
type UpgradePath struct {
	// Stops are these versions, the oldest first: to go to a minor version above that of a stop, a database must run the stop
	// or something newer. Without a patch number (v25.4), any release of that minor version will do.
	Stops []string `yaml:"stops"`
	// KnownTo is the newest minor version for which Stops is complete. An update to a newer one may need more stops.
	KnownTo string `yaml:"knownTo"`
}

// Finalization is the last part of an upgrade: the data moves to the newer version once every replica runs it. Until then the
// former version can be put back. The commands run in any replica.
type Finalization struct {
	// Setting is the name of the setting that keeps the data at its version, for people.
	Setting string `yaml:"setting" json:"-"`
	// Version reads the version of the data, such as 25.4. It finds no value while a finalization is under way.
	Version Hook `yaml:"version"`
	// Held reads the version at which the data is kept. It finds no value if it is not kept at one.
	Held Hook `yaml:"held"`
	// Hold keeps the data at its present version, which is {target} in its Argv.
	Hold Hook `yaml:"hold"`
	// Release lets the data move to the newer version.
	Release Hook `yaml:"release"`
	// ByHand is nil if the database always finalizes by itself.
	ByHand *FinalizationByHand `yaml:"byHand"`
	// Lasts is how long the data may take to get to the new version if nothing is in the way, as a Go duration; empty: no
	// longer than any step.
	Lasts string `yaml:"lasts"`
	// Blocked says what can keep the database from finalizing, for people who wait for it.
	Blocked string `yaml:"blocked"`
	// Obstacles are checked before an upgrade, so that they are known while nothing has moved yet.
	Obstacles []Obstacle `yaml:"obstacles"`
}

// FinalizationByHand is for people who finalize each upgrade themselves.
type FinalizationByHand struct {
	// Show has a value if that policy is set.
	Show Hook `yaml:"show"`
	// Finalize moves the data to the version {target} in its Argv. It may take as long as its timeout.
	Finalize Hook `yaml:"finalize"`
}

// LastsDuration returns Lasts, which is valid in a profile from LoadProfile; 0: not known.
func (f Finalization) LastsDuration() time.Duration {
	if f.Lasts == "" {
		return 0
	}
	return mustDuration(f.Lasts)
}

// Obstacle is a question about something that would keep an upgrade from being completed.
type Obstacle struct {
	Hook `yaml:",inline"`
	// Says is a sentence for each value that the hook finds; {value} stands for it.
	Says string `yaml:"says"`
	// Host is a regular expression with one group, which is the host to which a value belongs in the same answer; {value}
	// stands for the value. Empty: values belong to no host.
	Host string `yaml:"host"`
	// Asks says what the question is about, in case there is no answer; empty: another obstacle asks the same.
	Asks string `yaml:"asks"`
	// Stops: as long as there is such a value, no upgrade of the data is completed.
	Stops bool `yaml:"stops"`
}

func (f Finalization) check(place string, port int) []error {
	errs := slices.Concat(f.Version.check(place+".version", port), f.Held.check(place+".held", port),
		f.Hold.checkAbout(place+".hold", port), f.Release.check(place+".release", port))
	if f.ByHand != nil {
		errs = slices.Concat(errs, f.ByHand.Show.check(place+".byHand.show", port),
			f.ByHand.Finalize.checkAbout(place+".byHand.finalize", port))
	}
	if f.Lasts != "" {
		errs = append(errs, checkDuration(place+".lasts", f.Lasts)...)
	}
	for i, o := range f.Obstacles {
		at := fmt.Sprintf("%s.obstacles[%d]", place, i)
		errs = append(errs, o.check(at, port)...)
		if o.Value == "" || o.Says == "" {
			errs = append(errs, errors.New(at+": the fields \"value\" and \"says\" are required"))
		}
		if re, err := regexp.Compile(strings.ReplaceAll(o.Host, "{value}", "")); err != nil || o.Host != "" && re.NumSubexp() != 1 {
			errs = append(errs, fmt.Errorf("%s.host: %q is not a regular expression with one capture group", at, o.Host))
		}
	}
	return errs
}

func (u Upgrade) check(place string, port int) []error {
	var errs []error
	if u.Finalization != nil {
		errs = u.Finalization.check(place+".finalization", port)
	}
	if u.Version != nil {
		errs = append(errs, u.Version.check(place+".version", port)...)
	}
	if u.Path != nil {
		errs = append(errs, u.Path.check(place+".path")...)
	}
	return errs
}

func (p UpgradePath) check(place string) []error {
	if len(p.Stops) == 0 {
		return []error{errors.New(place + ".stops is empty")}
	}
	var errs []error
	for i, stop := range p.Stops {
		if !semver.IsValid(stop) || i > 0 && semver.Compare(p.Stops[i-1], stop) >= 0 {
			errs = append(errs, fmt.Errorf("%s.stops[%d]: %q must be a version such as v3.6 or v3.6.11, and newer than the previous "+
				"entry", place, i, stop))
		}
	}
	if semver.MajorMinor(p.KnownTo) != p.KnownTo || semver.Compare(p.Stops[len(p.Stops)-1], p.KnownTo) > 0 {
		errs = append(errs, fmt.Errorf("%s.knownTo: %q must be a minor version such as v3.7, and not older than the last entry in "+
			"\"stops\"", place, p.KnownTo))
	}
	return errs
}
