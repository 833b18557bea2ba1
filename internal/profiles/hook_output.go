package profiles

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file matches a hook's regular expressions against its output. Package planner/database/dboutput parses structured output.

// IsAlreadyDone reports whether the output matches AlreadyDone.
func (h Hook) IsAlreadyDone(output string) bool {
	if h.AlreadyDone == "" {
		return false
	}
	re, err := Pattern(h.AlreadyDone)
	return err == nil && re.MatchString(output)
}

// Extract returns the hook's result: the field ValueField of the output, or the group that Value captures.
func (h Hook) Extract(output string) (string, error) {
	if h.ValueField != "" {
		field := jsonScalar(output, h.ValueField)
		if field == "" {
			return "", fmt.Errorf("quorate ran %q in a database pod, but its output is not JSON with a value at %s. Check that the pod "+
				"runs a supported database version", DescribeCommand(h.Argv), h.ValueField)
		}
		if output = field; h.Value == "" {
			return field, nil
		}
	}
	re, err := Pattern(h.Value)
	if err != nil {
		return "", fmt.Errorf("cannot compile the output pattern for %q: %w", DescribeCommand(h.Argv), err)
	}
	m := re.FindStringSubmatch(output)
	if len(m) != 2 {
		return "", fmt.Errorf("quorate ran %q in a database pod, but its output does not match the pattern %s: %q. Check that the pod "+
			"runs a supported database version", DescribeCommand(h.Argv), h.Value, output)
	}
	return m[1], nil
}

// jsonScalar returns the string or number at a dotted path of a JSON document, or "".
func jsonScalar(document, path string) string {
	value := json.RawMessage(document)
	for name := range strings.SplitSeq(path, ".") {
		var object map[string]json.RawMessage
		if json.Unmarshal(value, &object) != nil {
			return ""
		}
		value = object[name]
	}
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	var number json.Number
	_ = json.Unmarshal(value, &number) // stays empty for any other type
	return number.String()
}

// ParseWarnings returns a message for each match in the output, except for unavailable hosts, which are expected to return.
func (o FinalizationBlocker) ParseWarnings(stdout string, away ...string) []string {
	var out []string
	for _, m := range MustPattern(o.Value).FindAllStringSubmatch(stdout, -1) {
		if host := o.hostForValue(m[1], stdout); host == "" || !slices.Contains(away, host) {
			out = append(out, strings.ReplaceAll(o.Message, "{value}", m[1]))
		}
	}
	return out
}

// hostForValue returns the host that a value belongs to, or "" if the output does not show it.
func (o FinalizationBlocker) hostForValue(value, stdout string) string {
	if o.Host == "" {
		return ""
	}
	m := regexp.MustCompile(strings.ReplaceAll(o.Host, "{value}", regexp.QuoteMeta(value))).FindStringSubmatch(stdout)
	if m == nil {
		return ""
	}
	return m[1]
}

// WarningsForResult returns the result of ParseWarnings or, if the query failed, a warning that the check could not run.
func (o FinalizationBlocker) WarningsForResult(stdout string, err error, away ...string) []string {
	switch {
	case err == nil:
		return o.ParseWarnings(stdout, away...)
	case o.IsAlreadyDone(err.Error()) || o.Description == "":
		return nil
	}
	reason, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	return []string{fmt.Sprintf("could not check %s: %s. The rolling update is not affected, but finalizing the upgrade (its last step) "+
		"may be blocked. Do this check manually", o.Description, reason)}
}

// ParseWrittenNumbers returns the numbers in the output of Read.
func (a WriteLossAudit) ParseWrittenNumbers(output string) (map[int]bool, error) {
	re, err := Pattern(a.Read.Value)
	if err != nil {
		return nil, fmt.Errorf("cannot compile the output pattern for %q: %w", DescribeCommand(a.Read.Argv), err)
	}
	out := map[int]bool{}
	for _, m := range re.FindAllStringSubmatch(output, -1) {
		if n, err := strconv.Atoi(m[len(m)-1]); err == nil {
			out[n] = true
		}
	}
	return out, nil
}
