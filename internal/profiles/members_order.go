package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/survival"
)

// The values of Members.Replace.
const (
	ReplaceNewMember  = "newMember"
	ReplaceKeepMember = "keepMember"
)

// Placeholders that only membership commands and member names have.
const (
	PlaceholderReplicaID  = "{id}"
	PlaceholderMemberName = "{memberName}"
	PlaceholderGeneration = "{generation}"
)

// Drain moves a member's data to the other members before a scale-down removes it. Its commands run in a remaining replica. {target} is
// the member's ID and {memberName} its address; {host}, {pod}, {cluster} and {id} refer to the departing replica.
type Drain struct {
	// Move starts or continues the drain. It is repeated until it succeeds and Remaining is zero.
	Move Hook `yaml:"move"`
	// Remaining prints how much data is left on the member. Its Value captures a number, and all matches are summed.
	Remaining *Hook `yaml:"remaining"`
	// Cancel lets a member receive data again after its removal is cancelled.
	Cancel *Hook `yaml:"cancel"`
}

// ParseRemaining returns the sum of the numbers in the output of Remaining. Output without a number is an error, never zero.
func (d Drain) ParseRemaining(stdout string) (int, error) {
	values, sum := d.Remaining.ExtractAll(stdout), 0
	for _, value := range values {
		n, err := strconv.ParseUint(value, 10, 48)
		if err != nil {
			return 0, errors.New("members.drain.remaining.value captured text that is not a non-negative integer")
		}
		sum += int(n)
	}
	if len(values) == 0 {
		return 0, errors.New("the output does not match members.drain.remaining.value")
	}
	return sum, nil
}

// RemoveCommand returns the command that removes a member, or nil.
func (m Members) RemoveCommand() *Hook {
	if m.StopsBeforeRemoval() {
		return m.PostRemove
	}
	return m.PreRemove
}

// StopsBeforeRemoval reports whether a member is removed only after its pod has stopped.
func (m Members) StopsBeforeRemoval() bool { return m.PostRemove != nil }

// KeepsMemberOnReplace reports whether a replaced replica returns as the same member, with an empty volume.
func (m Members) KeepsMemberOnReplace() bool { return m.Replace == ReplaceKeepMember }

// ReplacesVolumeOfVoter reports whether a replacement discards the volume while its member still votes. No removal has then proved that
// the other members have a quorum.
func (m Members) ReplacesVolumeOfVoter() bool {
	return m.KeepsMemberOnReplace() || m.StopsBeforeRemoval()
}

// HasGenerations reports whether member names end in a generation, so that no name is reused.
func (m Members) HasGenerations() bool {
	return m.List != nil && strings.HasSuffix(m.List.AddressValue, PlaceholderGeneration)
}

// WithPlaceholders returns a copy of the hook with placeholders replaced, as by ReplacePlaceholders.
func (h Hook) WithPlaceholders(pairs ...string) Hook {
	h.Argv = slices.Clone(h.Argv)
	for i, arg := range h.Argv {
		h.Argv[i] = ReplacePlaceholders(arg, pairs...)
	}
	return h
}

// CutGeneration splits a name into the part before its generation and the generation, if the pattern ends in {generation}. It returns
// false if the name has no generation although the pattern does.
func CutGeneration(pattern, name string) (rest, generation string, ok bool) {
	if !strings.HasSuffix(pattern, PlaceholderGeneration) {
		return name, "", true
	}
	rest = strings.TrimRight(name, "0123456789")
	return rest, name[len(rest):], len(rest) < len(name)
}

// generationSuffix requires a separator, so that the generation cannot absorb digits of the replica's name.
var generationSuffix = regexp.MustCompile(`[^0-9}]\{generation\}$`)

// validateMemberName validates a pattern for a replica's name in the database, which may end in {generation}.
func validateMemberName(fieldPath, pattern string, port int) []error {
	if strings.Contains(pattern, PlaceholderGeneration) &&
		(strings.Count(pattern, PlaceholderGeneration) > 1 || !generationSuffix.MatchString(pattern)) {
		return []error{fmt.Errorf("%s: %s must be at the end and follow a separator, as in {pod}.{cluster}.%[2]s", fieldPath,
			PlaceholderGeneration)}
	}
	return validatePlaceholders(fieldPath, strings.TrimSuffix(pattern, PlaceholderGeneration), port)
}

// validateOrder validates the keys that order membership changes relative to the start and stop of pods.
func (m Members) validateOrder(fieldPath string, model survival.Model, port int) []error {
	errs := slices.Concat(m.validateOrderCommands(fieldPath, port), m.validateRemoval(fieldPath))
	if !slices.Contains([]string{"", ReplaceNewMember, ReplaceKeepMember}, m.Replace) {
		errs = append(errs, fmt.Errorf("%s.replace: %q is neither %q nor %q", fieldPath, m.Replace, ReplaceNewMember, ReplaceKeepMember))
	}
	if m.StartupState {
		return slices.Concat(errs, m.validateStartupState(fieldPath, model), m.validateAdding(fieldPath))
	}
	for _, key := range []struct {
		name  string
		isSet bool
	}{
		{"preAdd", m.PreAdd != nil && m.InitialListFlag == ""},
		{"postAdd", m.PostAdd != nil && m.InitialListFlag == ""},
		{"caughtUp", m.CaughtUp != nil},
		{"postRemove", m.PostRemove != nil},
		{"replace", m.Replace != ""},
		{"list.addressValue", m.HasGenerations()},
	} {
		if key.isSet {
			errs = append(errs, fmt.Errorf("%s.%s requires %[1]s.startupState: true, so that quorate controls which replica may start "+
				"with an empty volume", fieldPath, key.name))
		}
	}
	return errs
}

func (m Members) validateOrderCommands(fieldPath string, port int) []error {
	var errs []error
	if m.CaughtUp != nil {
		errs = m.CaughtUp.validate(fieldPath+".caughtUp", port)
	}
	if m.PostRemove != nil {
		errs = append(errs, m.PostRemove.validateWithTarget(fieldPath+".postRemove", port)...)
	}
	if m.List != nil && m.List.AddressValue != "" {
		name, at := m.List.AddressValue, fieldPath+".list.addressValue"
		errs = append(errs, validateMemberName(at, name, port)...)
		if !usesPlaceholder("{host}", name) && (!usesPlaceholder("{pod}", name) || !usesPlaceholder("{cluster}", name)) ||
			usesPlaceholder("{port}", name) {
			errs = append(errs, errors.New(at+" must contain {host}, or {pod} and {cluster}, and must not contain {port}"))
		}
	}
	return append(errs, m.Drain.validate(fieldPath+".drain", port)...)
}

func (d *Drain) validate(fieldPath string, port int) []error {
	if d == nil {
		return nil
	}
	var errs []error
	for i, hook := range []*Hook{&d.Move, d.Remaining, d.Cancel} {
		if hook != nil {
			plain := hook.WithPlaceholders(PlaceholderReplicaID, "", PlaceholderMemberName, "")
			errs = append(errs, plain.validateWithTarget(fieldPath+[]string{".move", ".remaining", ".cancel"}[i], port)...)
		}
	}
	if d.Remaining != nil && d.Remaining.Value == "" {
		errs = append(errs, errors.New(fieldPath+`.remaining: the field "value" is missing`))
	}
	return errs
}

func (m Members) validateRemoval(fieldPath string) []error {
	var errs []error
	if m.PostRemove != nil && (m.PreRemove != nil || m.Checks != nil || m.CancelRemoval != nil || m.RemoveTogether) {
		errs = append(errs, errors.New(fieldPath+".postRemove cannot be combined with preRemove, checks, cancelRemoval or removeTogether"))
	}
	if remove := m.RemoveCommand(); remove != nil && !usesTarget(remove.Argv...) {
		key := map[bool]string{false: "preRemove", true: "postRemove"}[m.StopsBeforeRemoval()]
		errs = append(errs, fmt.Errorf("%s.%s must contain {target}, the ID of the member to remove. Its other placeholders refer to the "+
			"remaining replica that runs it", fieldPath, key))
	}
	if m.Drain != nil && (!m.CanRemove() || m.RemoveTogether) {
		errs = append(errs, errors.New(fieldPath+".drain requires list, and preRemove or postRemove. It cannot be combined with "+
			"removeTogether"))
	}
	return errs
}

func (m Members) validateStartupState(fieldPath string, model survival.Model) []error {
	var errs []error
	if m.List == nil || model != survival.ModelQuorumGroup || m.InitialListFlag != "" {
		errs = append(errs, fmt.Errorf("%s.startupState requires %[1]s.list and model %s, and cannot be combined with initialListFlag",
			fieldPath, survival.ModelQuorumGroup))
	}
	if strings.ContainsAny(m.ListEntry, ",\n") {
		errs = append(errs, errors.New(fieldPath+".listEntry must not contain a comma or a line break"))
	}
	return errs
}

func (m Members) validateAdding(fieldPath string) []error {
	switch {
	case m.PreAdd == nil && m.PostAdd != nil && usesTarget(m.PostAdd.Argv...):
		return []error{errors.New(fieldPath + ".postAdd: {target} requires preAdd, because the new member has no ID yet. " +
			"Use {host} or {id}")}
	case m.PreAdd == nil || m.List == nil:
	case m.PostAdd != nil && m.List.Learner == "":
		return []error{errors.New(fieldPath + ".postAdd after preAdd requires list.learner, to recognise a member that does not vote yet")}
	case m.List.Learner == "" && m.List.Started == "":
		return []error{errors.New(fieldPath + ".preAdd requires list.learner or list.started, to recognise a member that has not run yet")}
	case m.HasGenerations():
		return []error{errors.New(fieldPath + ".preAdd cannot be combined with " + PlaceholderGeneration + " in list.addressValue")}
	}
	return nil
}
