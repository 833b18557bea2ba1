package profiles

import (
	"io/fs"
)

// Deprecated: Use [PeerAuthFlags].
type Callers = PeerAuthFlags

// Deprecated: Use [CertFileFlags].
type FileFlags = CertFileFlags

// Deprecated: Use [CommandLine].
type Running = CommandLine

// Deprecated: Use [SharedTemplates].
func Shared() fs.FS { return SharedTemplates() }

// Deprecated: Use [RegionExpansion].
type Spread = RegionExpansion
