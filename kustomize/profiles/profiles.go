// Package profiles contains what each database needs, as data, in one directory per profile:
//
//	profile.yaml  everything that is known about the database: ports, hooks and gate, decoded by kustomize.LoadProfile,
//	              and the facts that others need too (Facts)
//	base/         templates of the manifests that all clusters share; missing if the user provides them
//	overlay/      templates of one cluster's overlay
//	own/          templates of what an overlay adds to the user's own manifests (spec.spread)
//
// Beside them is shared/, with named parts that the templates of several profiles use. No other package contains the name of a
// database. This one imports nothing from the project, so that all others can read it.
//
// Templates are written in the language of text/template, for the values that kustomize.Render documents. Only the parts of
// that language are supported that they use: fields, if, range, template and a few functions. A value is always written with
// the function scalar, which quotes what YAML would not read as a string.
package profiles

import (
	"embed"
	"io/fs"
)

//go:embed cockroachdb etcd generic
var files embed.FS

//go:embed shared
var shared embed.FS

// FS returns the tree of all built-in profiles, one directory each. It is read-only.
func FS() fs.FS { return files }

// Shared returns the named parts that templates of several profiles use: files *.tmpl, each of which defines templates. It is read-only.
func Shared() fs.FS {
	sub, err := fs.Sub(shared, "shared")
	if err != nil {
		return shared // the name is valid, so this never happens
	}
	return sub
}
