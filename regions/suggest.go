package regions

import "quorate.dev/quorate/kustomize/profiles"

// Suggest returns a hint for an unknown name: the most similar known name, or all of them.
func Suggest(name string, known []string) string { return suggest(name, known) }

// ProfileNames returns the names of the built-in profiles.
func ProfileNames() []string { return profiles.Names() }
