package planner

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// ClustersToCheckForRotators returns the clusters whose CronJobs a plan needs in UserSecrets.CronJobs.
func ClustersToCheckForRotators(in Input) []string {
	if !keepsOwnSecrets(in) || !in.Topology.Secure() || in.Profile.Running.Spread.Rotator.Command == "" {
		return nil
	}
	var out []string
	for _, o := range in.present() {
		out = append(out, o.Cluster)
	}
	return out
}

// checkCertificateRotators refuses a multi-region expansion while a CronJob would replace the certificates. `adopt --into` makes the same
// check, but `helm upgrade` can recreate the CronJob at any time. After the expansion it only warns, so that repairs and updates remain
// possible.
func checkCertificateRotators(pic *picture, d *draft) {
	rotator := pic.Profile.Running.Spread.Rotator
	for _, s := range pic.sites {
		if why := pic.OwnSecrets.CronJobErrors[s.name]; why != "" && pic.spreading {
			d.note(fmt.Sprintf("%s: could not check for CronJobs that rotate the certificates: %s. `quorate rbac --mode apply` prints "+
				"the permission to list them", s.name, regions.OneLine(why)))
		}
		var names []string
		for _, p := range s.pools {
			for _, name := range startup.ActiveRotators(rotator, p.name, pic.OwnSecrets.CronJobs[s.name]) {
				names = append(names, regions.InLine(name))
			}
		}
		if len(names) == 0 {
			continue
		}
		message := fmt.Sprintf("%s: CronJob %s %s", s.name, strings.Join(names, ", "), startup.RotatorRisk)
		hint := fmt.Sprintf("run `kubectl --context %s -n %s delete cronjob %s`. %s", ShellWord(s.cluster.Context), s.cluster.Namespace,
			strings.Join(names, " "), startup.RotatorNextSteps)
		if pic.spreading {
			d.refuse(Refusal{Code: "certificate-rotator", Cluster: s.name, Message: message, Hint: hint})
		} else {
			d.note(message + ". To prevent that, " + hint)
		}
	}
}
