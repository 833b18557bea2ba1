package cli

import (
	"fmt"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

// flagSkipBackupCheck waives the backup that a full restart requires. A drill file cannot set it, so that the user who runs the drill
// decides.
const flagSkipBackupCheck = "skip-backup-check"

// domainDeployment is the scope of a drill that affects every replica.
const domainDeployment simulator.FailureDomain = "deployment"

// allReplicasTarget is the target that reports and the drill history show for a full restart.
const allReplicasTarget = "all replicas"

// validateFullRestart rejects the settings that contradict a full restart, which targets every replica and tolerates no lost write.
func (o drillOptions) validateFullRestart(flags *pflag.FlagSet) error {
	var problems *multierror.Error
	for _, p := range []struct {
		invalid      bool
		flag, reason string
	}{
		{o.target != "", "lose", "it restarts every replica"},
		{flags.Changed("write") && !o.write, "write", "it always checks for lost writes"},
		{o.maxLostWrites > 0, "max-lost-writes", "it fails if any acknowledged write is lost"},
	} {
		if p.invalid {
			problems = multierror.Append(problems,
				fmt.Errorf("remove %s from drill type \"full-restart\": %s", o.settingName(p.flag), p.reason))
		}
	}
	return problems.ErrorOrNil()
}

func wholeDeploymentFailure(t *regions.Topology) simulator.Failure {
	return simulator.Failure{
		Part: domainDeployment, Name: t.Metadata.Name,
		Replicas: lists.Map(t.Replicas(), func(r regions.Replica) regions.ReplicaID { return r.ID }),
	}
}
