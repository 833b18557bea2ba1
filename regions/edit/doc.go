// Package edit changes replica counts in a topology file and preserves every other byte. Start with Resolve and Apply.
//
// It edits the bytes at the positions that the YAML parser reports, then parses the result and compares it with the original. It refuses
// the edit unless only the intended numbers changed. The package is pure.
package edit
