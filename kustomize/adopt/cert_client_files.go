package adopt

import (
	"fmt"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// findClientCertFiles returns the container's most likely client certificate files, or the reason why there are none.
func findClientCertFiles(s startup.Invocation) (files regions.TLSFiles, reason string) {
	all := s.Known.CommandLine.TLS.Client
	for _, flags := range all {
		files = regions.TLSFiles{CA: s.FlagOrEnvValue(flags.CA), Cert: s.FlagOrEnvValue(flags.Cert), Key: s.FlagOrEnvValue(flags.Key)}
		if load.IsSafeContainerPath(files.CA) && load.IsSafeContainerPath(files.Cert) && load.IsSafeContainerPath(files.Key) {
			return files, ""
		}
	}
	return regions.TLSFiles{}, fmt.Sprintf("quorate could not find its client certificate files. Set %s, %s and %s in the database "+
		"container to absolute paths that are the same in every pod", all[0].CA, all[0].Cert, all[0].Key)
}
