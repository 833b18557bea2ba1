//go:build soak

// Package variants enables all test variants in builds with the soak tag.
package variants

// All reports whether tests run every variant instead of a sample.
const All = true
