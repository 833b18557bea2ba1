package regions

// SuggestName returns a hint for an unknown name: the most similar known name, or all of them.
func SuggestName(name string, known []string) string { return didYouMeanHint(name, known) }

// ClosestName returns the known name that was most likely meant, or "".
func ClosestName(name string, known []string) string { return closestMatch(name, known) }
