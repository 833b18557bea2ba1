package load

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Hints for common notations that Go durations and Kubernetes quantities do not accept.

// durationPartPattern matches a number and the unit after it, as in "1 day 12h".
var durationPartPattern = regexp.MustCompile(`^\s*([0-9]+(?:\.[0-9]+)?)\s*([A-Za-z]*)`)

// DurationHint suggests a correction for an invalid duration.
func DurationHint(value string) string {
	const general = "use a number and a unit, such as 30s or 15m"
	if unresolved := DescribePlaceholder(value); unresolved != "" {
		return unresolved + preprocessHint
	}
	var total time.Duration
	for rest := value; strings.TrimSpace(rest) != ""; {
		m := durationPartPattern.FindStringSubmatch(rest)
		if m == nil {
			return general
		}
		if m[2] == "" && strings.Trim(m[1], "0.") == "" {
			return general // few fields accept 0s
		}
		if m[2] == "" {
			return "add a unit, such as " + m[1] + "s or " + m[1] + "m"
		}
		number, err := strconv.ParseFloat(m[1], 64)
		unit := parseTimeUnit(m[2])
		if part := number * float64(unit); err == nil && unit > 0 && part < float64(time.Duration(1<<62)-total) {
			total += time.Duration(part)
		} else {
			return general
		}
		rest = rest[len(m[0]):]
	}
	if total == 0 {
		return general
	}
	hint := "use " + formatCompactDuration(total)
	if strings.ContainsAny(strings.ToLower(value), "dw") {
		hint += ": hours are the largest unit"
	}
	return hint
}

// parseTimeUnit accepts a unit's name or abbreviation, and returns 0 for anything else.
func parseTimeUnit(name string) time.Duration {
	name = strings.ToLower(name)
	const day = 24 * time.Hour
	for _, unit := range []struct {
		name string
		of   time.Duration
	}{
		{"seconds", time.Second},
		{"minutes", time.Minute},
		{"hours", time.Hour},
		{"days", day},
		{"weeks", 7 * day},
		{"ms", time.Millisecond},
	} {
		if strings.HasPrefix(unit.name, name) || strings.TrimSuffix(name, "s") == "hr" && unit.of == time.Hour ||
			len(name) > 2 && strings.HasPrefix(unit.name, strings.TrimSuffix(name, "s")) {
			return unit.of
		}
	}
	return 0
}

// formatCompactDuration omits trailing zero units.
func formatCompactDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// informalQuantityPattern matches amounts such as "100GB" or "4 cores".
var informalQuantityPattern = regexp.MustCompile(`^\s*([0-9]+(?:\.[0-9]+)?)\s*([mMgGtTpP]?)(i?)([bB]?|[Cc]ores?|CPUs?|cpus?)\s*$`)

// QuantityHint suggests a correction for an invalid Kubernetes quantity. name is the resource, such as memory.
func QuantityHint(name, value string) string {
	const general = "use a positive number with a unit, such as 100Gi or 500m"
	if unresolved := DescribePlaceholder(value); unresolved != "" {
		return unresolved + preprocessHint
	}
	m := informalQuantityPattern.FindStringSubmatch(value)
	processors := name == "cpu"
	switch {
	case m == nil || strings.Trim(m[1], "0.") == "":
		return general
	case processors && m[2] == "" && m[3] == "":
		return "use " + m[1]
	case processors && strings.EqualFold(m[2], "m"):
		return "use " + m[1] + "m"
	case processors || m[2] == "" || len(m[4]) > 1:
		return general
	}
	return "use " + m[1] + strings.ToUpper(m[2]) + m[3]
}
