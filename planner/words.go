package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func replicaCount(n int) string { return count(n, "replica") }

func doNot(n int) string {
	if n == 1 {
		return "1 replica does"
	}
	return fmt.Sprintf("%d replicas do", n)
}

func waits(n int) string {
	if n == 1 {
		return "1 replica stays"
	}
	return fmt.Sprintf("%d replicas stay", n)
}

func isAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

func itThem(n int) string {
	if n == 1 {
		return "it"
	}
	return "them"
}

// lowerFirst turns a step's summary into part of a sentence.
func lowerFirst(summary string) string {
	if summary == "" {
		return ""
	}
	return strings.ToLower(summary[:1]) + summary[1:]
}

func joinIDs(ids []regions.ReplicaID) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = id.String()
	}
	return strings.Join(texts, ", ")
}

// enumerate returns "a", "a and b", or "a, b and c".
func enumerate(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	last := len(words) - 1
	return strings.Join(words[:last], ", ") + " and " + words[last]
}

// scaledByText names the other field manager that set spec.replicas, and when.
func scaledByText(set regions.StatefulSetState) string {
	text := ownersText(set.ReplicasManagers)
	if text == "" || set.ReplicasTime.IsZero() {
		return text
	}
	return strings.TrimSuffix(text, ")") + ", since " + instant(set.ReplicasTime) + ")"
}

func ownersText(managers []string) string {
	others := slices.DeleteFunc(slices.Clone(managers), func(m string) bool { return m == RolloutManager })
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf(" (spec.replicas is managed by %s)", strings.Join(others, ", "))
}

func instant(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// ShellWord quotes a word for a POSIX shell if necessary.
func ShellWord(word string) string {
	if word != "" && !strings.ContainsFunc(word, func(r rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@%+=,", r)
	}) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
