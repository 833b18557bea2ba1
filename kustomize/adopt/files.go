package adopt

import (
	"fmt"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// clientFiles returns the container's most likely client certificate files, or the reason why there are none.
func clientFiles(s startup.Start) (files regions.TLSFiles, why string) {
	all := s.Known.Running.TLS.Client
	for _, by := range all {
		files = regions.TLSFiles{CA: s.Given(by.CA), Cert: s.Given(by.Cert), Key: s.Given(by.Key)}
		if regions.PlainPath(files.CA) && regions.PlainPath(files.Cert) && regions.PlainPath(files.Key) {
			return files, ""
		}
	}
	return regions.TLSFiles{}, fmt.Sprintf("quorate could not find its client certificate files. Set %s, %s and %s in the database "+
		"container to absolute paths that are the same in every pod", all[0].CA, all[0].Cert, all[0].Key)
}
