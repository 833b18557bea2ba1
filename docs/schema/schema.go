// Package schema embeds the generated JSON Schemas of a topology file and of a profile. See [Topology] and [Profile].
package schema

import _ "embed" // for go:embed

//go:generate -command schemagen go run quorate.dev/quorate/cmd/devtools/schemagen
//go:generate schemagen topology.schema.json ../../regions/spec_*.go
//go:generate schemagen profile.schema.json ../../internal/profiles/*.go
//go:generate go run quorate.dev/quorate/cmd/devtools/fieldsgen ../reference/topology.md

// topologySchemaJSON is the generated schema.
//
//go:embed topology.schema.json
var topologySchemaJSON string

// Topology returns the JSON Schema (draft 2020-12) of a topology file.
func Topology() string { return topologySchemaJSON }

//go:embed profile.schema.json
var profileSchemaJSON string

// Profile returns the JSON Schema (draft 2020-12) of a profile.yaml.
func Profile() string { return profileSchemaJSON }
