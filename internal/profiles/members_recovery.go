package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// Recovery describes how a database with a single quorum group replaces members while others are down or corrupt.
type Recovery struct {
	// AddWithQuorumSince has the first release of each minor series, in ascending order, that adds a member as long as the connected
	// voters are a quorum of the enlarged group. Earlier releases add a member only while every voter is connected.
	AddWithQuorumSince []string `yaml:"addWithQuorumSince"`
	// Alarms lists the active alarms, one per line. It must fail without a quorum.
	Alarms Hook `yaml:"alarms"`
	// Corrupt is a regular expression for a corruption alarm. Its group captures the member ID, which is empty or 0 if the database
	// cannot identify the member.
	Corrupt string `yaml:"corrupt"`
	// Disarm clears all alarms, and prints them like Alarms.
	Disarm Hook `yaml:"disarm"`
	// Hashes compares the members' data before spec.dataChecks is enabled. It is optional.
	Hashes *Hashes `yaml:"hashes" json:"-"`
	// Advice is only displayed, so it is not part of the profile's digest.
	Advice RecoveryAdvice `yaml:"advice" json:"-"`
}

// Hashes prints a hash of one member's data up to {revision}, where 0 stands for the latest revision. Value captures the hash.
type Hashes struct {
	Hook `yaml:",inline"`
	// Revision is a regular expression whose group captures the member's latest revision.
	Revision string `yaml:"revision"`
	// Compacted is a regular expression whose group captures the revision at which the hashed data starts.
	Compacted string `yaml:"compacted"`
}

// At returns the command for a revision.
func (h Hashes) At(revision int64) Hook {
	return h.WithPlaceholders("{revision}", strconv.FormatInt(revision, 10))
}

func (h *Hashes) validate(fieldPath string, port int) (errs []error) {
	if h == nil {
		return nil
	}
	for _, text := range []string{h.Value, h.Revision, h.Compacted} {
		if pattern, err := regexp.Compile(text); err != nil || pattern.NumSubexp() != 1 {
			errs = append(errs, fmt.Errorf("%s: %q is not a regular expression with one capture group", fieldPath, text))
		}
	}
	return append(errs, h.At(0).validate(fieldPath, port)...)
}

// RecoveryAdvice has the name of the corruption alarm, and commands that users run manually as arguments of the profile's Client.
type RecoveryAdvice struct {
	Alarm string `yaml:"alarm"`
	// Remove removes the member {target}.
	Remove string `yaml:"remove"`
	Disarm string `yaml:"disarm"`
	// Compare prints a checksum of each member's data.
	Compare string `yaml:"compare"`
}

// MinVersionForDegradedAdd returns the release that version must be upgraded to before it can add a member while a voter is down, or ""
// if it already can. known is false if version is empty or lacks a patch number that matters.
func (r Recovery) MinVersionForDegradedAdd(version string) (fixedIn string, known bool) {
	minor := semver.MajorMinor(version)
	at := slices.IndexFunc(r.AddWithQuorumSince, func(first string) bool { return semver.Compare(semver.MajorMinor(first), minor) >= 0 })
	switch {
	case minor == "":
		return "", false
	case at < 0 || semver.Compare(version, r.AddWithQuorumSince[at]) >= 0:
		return "", true
	case version == semver.MajorMinor(r.AddWithQuorumSince[at]):
		return "", false
	}
	return r.AddWithQuorumSince[at], true
}

// CorruptMembers returns the IDs of the members with a corruption alarm in the output of Alarms or Disarm. unidentified is true if
// an alarm names no member.
func (r Recovery) CorruptMembers(stdout string) (ids []string, unidentified bool) {
	pattern, err := regexp.Compile(r.Corrupt)
	if err != nil || pattern.NumSubexp() != 1 {
		return nil, false // check reports this
	}
	for line := range strings.Lines(stdout) {
		switch match := pattern.FindStringSubmatch(strings.TrimSpace(line)); {
		case match == nil:
		case match[1] == "" || match[1] == "0":
			unidentified = true
		default:
			ids = append(ids, match[1])
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), unidentified
}

func (r *Recovery) validate(fieldPath string, port int) []error {
	if r == nil {
		return nil
	}
	errs := append(r.Alarms.validate(fieldPath+".alarms", port), r.Disarm.validate(fieldPath+".disarm", port)...)
	errs = append(errs, r.Hashes.validate(fieldPath+".hashes", port)...)
	if pattern, err := regexp.Compile(r.Corrupt); err != nil || pattern.NumSubexp() != 1 {
		errs = append(errs, fmt.Errorf("%s.corrupt: %q is not a regular expression with one capture group", fieldPath, r.Corrupt))
	}
	invalid := slices.ContainsFunc(r.AddWithQuorumSince, func(version string) bool { return !semver.IsValid(version) })
	if invalid || !slices.IsSortedFunc(r.AddWithQuorumSince, semver.Compare) {
		errs = append(errs, errors.New(fieldPath+".addWithQuorumSince: must be a list of versions in ascending order"))
	}
	if a := r.Advice; slices.Contains([]string{a.Alarm, a.Remove, a.Disarm, a.Compare}, "") {
		errs = append(errs, errors.New(fieldPath+".advice: the fields \"alarm\", \"remove\", \"disarm\" and \"compare\" are required"))
	}
	return errs
}
