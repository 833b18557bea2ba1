package hooks

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file has what the expressions of a single hook find in the output of its command. Output that is harder to read, such as
// tables, is read in kustomize/answers.

// Done reports whether the output says that the hook's work was already done.
func (h Hook) Done(output string) bool {
	if h.AlreadyDone == "" {
		return false
	}
	re, err := regexp.Compile(h.AlreadyDone)
	return err == nil && re.MatchString(output)
}

// Extract returns the value that the hook reads from its output.
func (h Hook) Extract(output string) (string, error) {
	re, err := regexp.Compile(h.Value)
	if err != nil {
		return "", fmt.Errorf("cannot compile the output pattern for %q: %w", strings.Join(h.Argv, " "), err)
	}
	m := re.FindStringSubmatch(output)
	if len(m) != 2 {
		return "", fmt.Errorf("the output of %q does not match the pattern %s: %q", strings.Join(h.Argv, " "), h.Value, output)
	}
	return m[1], nil
}

// Found returns the sentences to which an answer leads, except those about hosts that are only away for now: they come back.
func (o Obstacle) Found(stdout string, away ...string) []string {
	var out []string
	for _, m := range regexp.MustCompile(o.Value).FindAllStringSubmatch(stdout, -1) {
		if host := o.hostOf(m[1], stdout); host == "" || !slices.Contains(away, host) {
			out = append(out, strings.ReplaceAll(o.Says, "{value}", m[1]))
		}
	}
	return out
}

// hostOf returns the host to which a value belongs. It is empty if the answer does not say.
func (o Obstacle) hostOf(value, stdout string) string {
	if o.Host == "" {
		return ""
	}
	m := regexp.MustCompile(strings.ReplaceAll(o.Host, "{value}", regexp.QuoteMeta(value))).FindStringSubmatch(stdout)
	if m == nil {
		return ""
	}
	return m[1]
}

// Answer returns the sentences to which an answer leads, or one that says that there was no answer.
func (o Obstacle) Answer(stdout string, err error, away ...string) []string {
	switch {
	case err == nil:
		return o.Found(stdout, away...)
	case o.Done(err.Error()) || o.Asks == "":
		return nil
	}
	why, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	return []string{fmt.Sprintf("could not check %s: %s. The rolling update is not affected, but finalizing the upgrade (its last step) "+
		"may be blocked. Do this check manually", o.Asks, why)}
}

// Numbers returns the numbers that Read has printed.
func (a Audit) Numbers(output string) (map[int]bool, error) {
	re, err := regexp.Compile(a.Read.Value)
	if err != nil {
		return nil, fmt.Errorf("cannot compile the output pattern for %q: %w", strings.Join(a.Read.Argv, " "), err)
	}
	out := map[int]bool{}
	for _, m := range re.FindAllStringSubmatch(output, -1) {
		if n, err := strconv.Atoi(m[len(m)-1]); err == nil {
			out[n] = true
		}
	}
	return out, nil
}
