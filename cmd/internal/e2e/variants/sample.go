//go:build !soak

// Package variants tells the end-to-end tests, through All, whether to run every variant of their scenarios. `make soak-stories` does so
// with -tags soak, which also builds the soak-only scenarios.
package variants

// All reports whether tests run every variant instead of a sample.
const All = false
