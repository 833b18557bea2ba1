// Package profiles holds all database-specific knowledge. Start with Profile in profile.go. Hook is one command that runs in the database's
// pods, and Hooks lists the commands by purpose. The package runs none of them; planner/database/dboutput parses their tabular output.
//
// Each built-in profile has an embedded directory:
//
//	profile.yaml  the Profile
//	base/         templates shared by all clusters; absent if the user provides the base
//	packed/       the scripts of base/ in compressed form, and their loader; see kustomize/scripts
//	overlay/      templates of one cluster's overlay
//	endpoints/    templates of the proxies that spec.endpoints adds to an overlay
//	readreplicas/ templates of the StatefulSet that a cluster's readReplicas adds to its overlay
//	own/          templates that an overlay adds to a user base (spec.spread)
//	example/      placeholder manifests for `quorate init --example`, if there is no base/
//
// shared/ has named templates that several profiles use. No other package refers to a database by name.
//
// Templates use text/template with the values that kustomize.Render documents.
// Write values with the scalar function, which quotes anything that YAML would not parse as a string.
package profiles

import (
	"embed"
	"io/fs"
)

// ReadReplicasDir is the read replicas' kustomize directory, in a profile and in an overlay.
const ReadReplicasDir = "readreplicas"

//go:generate python3 -B pack_scripts.py postgres

//go:embed cockroachdb etcd generic postgres postgres/packed/_packed.*
var profileFS embed.FS

//go:embed shared
var sharedTemplatesFS embed.FS

// FS returns the tree of all built-in profiles, one directory each. It is read-only.
func FS() fs.FS { return profileFS }

// SharedTemplates returns the read-only *.tmpl files that define the templates shared by several profiles.
func SharedTemplates() fs.FS {
	sub, err := fs.Sub(sharedTemplatesFS, "shared")
	if err != nil {
		return sharedTemplatesFS // the name is valid, so this never happens
	}
	return sub
}
