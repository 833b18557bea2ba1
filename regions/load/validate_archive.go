package load

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const (
	archivePath    = "spec.archive"
	repositoryPath = archivePath + ".repository"

	codeInvalidArchive = "invalid-archive"
	codeNoArchive      = "no-archive"

	maxRetentionDays = 3650
	maxArchiveBytes  = 2 << 10
)

const maxArchiveProcesses = 64

func (c databaseValidator) validateArchive() {
	own, rules := c.t.Spec.Archive, c.t.ProfileFacts().Archive
	switch {
	case c.hasUndecodableUnder(archivePath), own == nil && rules == nil:
	case rules == nil:
		c.errorf(archivePath, codeNotForProfile, "remove the field", "profile %q does not support %s", truncateForMessage(c.t.Spec.Profile),
			archivePath)
	case own == nil:
		c.warnf("spec", codeNoArchive, "add spec.archive; see `quorate explain spec.archive`",
			"there is no backup repository, so deleted data cannot be restored")
	default:
		c.validateRepository(own, rules)
	}
}

func (c databaseValidator) validateRepository(own *regions.Archive, rules *profiles.Archive) {
	const path = repositoryPath
	if len(validation.IsDNS1123Subdomain(own.Secret)) > 0 {
		c.errorf(archivePath+".secret", codeInvalidArchive, "name the Secret with the repository's credentials",
			"%q is not a valid name of a Secret", truncateForMessage(own.Secret))
	}
	if own.RetentionDays < 1 || own.RetentionDays > maxRetentionDays {
		c.errorf(archivePath+".retentionDays", codeInvalidArchive, "set how many days back a restore must be able to go, such as 14",
			"retentionDays must be from 1 to %d", maxRetentionDays)
	}
	if own.Processes < 0 || own.Processes > maxArchiveProcesses {
		c.errorf(archivePath+".processes", codeInvalidArchive, "use about as many as the pod has CPUs", "processes must be from 1 to %d",
			maxArchiveProcesses)
	}
	size := 0
	for _, name := range slices.Sorted(maps.Keys(own.Repository)) {
		entry := name + "=" + own.Repository[name]
		if size += len(entry); refusalReason(rules.Repository, entry) != "" { // the value may be a secret
			c.errorf(fieldPath(path, name), codeInvalidArchive, "correct or remove the option", "option %q is refused: %s",
				truncateForMessage(name), texts.SafeLine(refusalReason(rules.Repository, entry)))
		}
		c.warnIfDoubtful(fieldPath(path, name), rules.Repository, entry)
		if missing := lists.Difference(rules.Expected[entry], slices.Collect(maps.Keys(own.Repository))); len(missing) > 0 {
			c.warnf(path, codeDoubtfulValue, "add them here, unless the Secret has them", "a repository with %s needs the options %s",
				truncateForMessage(entry), texts.SafeLine(strings.Join(missing, ", ")))
		}
	}
	if size > maxArchiveBytes {
		c.errorf(path, codeInvalidArchive, "shorten them", "the options have %d bytes; at most %d are allowed", size, maxArchiveBytes)
	}
	for _, name := range rules.Required {
		if _, isSet := own.Repository[name]; !isSet {
			c.errorf(path, codeInvalidArchive, "add it", "the repository's option %q is missing", name)
		}
	}
}
