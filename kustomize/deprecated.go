package kustomize

// AuthorityDir is the previous name of NameServerDir.
//
// Deprecated: use NameServerDir.
func (o Overlay) AuthorityDir() string { return o.NameServerDir() }
