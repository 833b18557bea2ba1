package regions

import "quorate.dev/quorate/internal/profiles"

// SuggestName returns a hint for an unknown name: the most similar known name, or all of them.
func SuggestName(name string, known []string) string { return didYouMeanHint(name, known) }

// ProfileNames returns the names of the built-in profiles.
func ProfileNames() []string { return profiles.Names() }

// ClosestName returns the known name that was most likely meant, or "".
func ClosestName(name string, known []string) string { return closestMatch(name, known) }
