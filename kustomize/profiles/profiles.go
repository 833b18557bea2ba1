// Package profiles gives other modules access to the built-in database profiles. Start with Of. The profiles and the documentation of
// these types are in internal/profiles.
package profiles

import (
	"io/fs"

	"quorate.dev/quorate/internal/profiles"
)

// Facts describes a database.
type Facts = profiles.Facts

// Topology is what the profile allows and suggests in a topology file.
type Topology = profiles.Topology

// DataQuota describes the data size at which a database rejects writes.
type DataQuota = profiles.DataQuota

// Certificates describes the TLS files of a database's replicas and clients.
type Certificates = profiles.Certificates

// Certificate describes one certificate and its key.
type Certificate = profiles.Certificate

// CommandLine describes the container command of a database that quorate did not install.
type CommandLine = profiles.CommandLine

// RegionExpansion describes how an adopted database's command changes when regions are added.
type RegionExpansion = profiles.RegionExpansion

// CertificateRotator describes a CronJob that reissues the certificates of one cluster.
type CertificateRotator = profiles.CertificateRotator

// Checks are the rules that detect unsafe settings in manifests.
type Checks = profiles.Checks

// Directory is a setting that names a data, WAL or store directory.
type Directory = profiles.Directory

// TLSFlags are the settings that locate an adopted database's certificates.
type TLSFlags = profiles.TLSFlags

// CertFileFlags are the settings for a CA bundle, a certificate and its key.
type CertFileFlags = profiles.CertFileFlags

// PeerAuthFlags are the flags that control how a replica verifies a peer's certificate.
type PeerAuthFlags = profiles.PeerAuthFlags

// Names returns the names of the built-in profiles, sorted.
func Names() []string { return profiles.Names() }

// Of returns the facts of a built-in profile, or false if it does not exist.
func Of(name string) (Facts, bool) { return profiles.Of(name) }

// All returns the facts of all built-in profiles, sorted by name.
func All() []Facts { return profiles.All() }

// FS returns the tree of all built-in profiles, one directory each. It is read-only.
func FS() fs.FS { return profiles.FS() }

// SharedTemplates returns the read-only *.tmpl files that define the templates shared by several profiles.
func SharedTemplates() fs.FS { return profiles.SharedTemplates() }
