// Package architecture contains only tests. They enforce the repository-wide rules of docs/architecture.md: the import direction, the
// purity of pure packages, which packages may use which libraries, and that only profiles name databases. Start with layers_test.go.
package architecture
