// Package apicheck has the test that keeps the public Go API compatible and stops it from growing. Start reading at TestPublicAPI.
//
// The test runs apidiff between testdata/released.api, which is the API of commit 94c3d5b9, and the working tree. It fails on an
// incompatible change, and on an added exported name that is not listed in testdata/additions.txt.
//
// apidiff compares one package at a time, and identifies the types of other packages by name. It would therefore report every type that
// was renamed or moved behind an alias. To avoid that, the test merges all public packages into one before it compares them.
//
// After a release, record the new baseline from a checkout of that release, and empty additions.txt:
//
//	go test ./cmd/devtools/apicheck -record-baseline /path/to/checkout
package apicheck
