package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

func formatReplicaCount(n int) string { return texts.Count(n, "replica") }

func replicasWithVerb(n int, singular, plural string) string {
	return texts.CountAs(n, "replica "+singular, "replicas "+plural)
}

func isOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

func itOrThem(n int) string {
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
	return strings.Join(lists.Map(ids, regions.ReplicaID.String), ", ")
}

// joinWithAnd returns "a", "a and b", or "a, b and c".
func joinWithAnd(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	last := len(words) - 1
	return strings.Join(words[:last], ", ") + " and " + words[last]
}

// describeManualScaling names the other field manager that set spec.replicas, and when.
func describeManualScaling(sts regions.StatefulSetState) string {
	text := describeReplicasManagers(sts.ReplicasManagers)
	if text == "" || sts.ReplicasTime.IsZero() {
		return text
	}
	return strings.TrimSuffix(text, ")") + ", since " + formatTimestamp(sts.ReplicasTime) + ")"
}

func describeReplicasManagers(managers []string) string {
	others := slices.DeleteFunc(slices.Clone(managers), func(m string) bool { return m == RolloutManager })
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf(" (spec.replicas is managed by %s)", strings.Join(others, ", "))
}

func formatTimestamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// ShellQuote quotes a word for a POSIX shell if necessary.
func ShellQuote(word string) string {
	if word != "" && !strings.ContainsFunc(word, func(r rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@%+=,", r)
	}) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
