package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
	"quorate.dev/quorate/regions/schedules"
)

// parseScheduledDrill reads the arguments of a drill's Job, as `quorate drill run` would.
func (a *app) parseScheduledDrill(args []string) (name string, o drillOptions, _ error) {
	cmd := &cobra.Command{}
	o.addFlags(cmd)
	addExpectNodesFlag(cmd, a)
	if len(args) == 0 || !slices.Contains(drillTypeNames(), args[0]) {
		return "", o, errors.New("field \"drill\" must be one of " + strings.Join(drillTypeNames(), ", "))
	}
	if err := cmd.ParseFlags(args[1:]); err != nil {
		return "", o, describeInvalidField(err)
	}
	o.isDeclared = true
	name, err := o.resolveAndValidate(cmd, args[0], a.now())
	if err == nil && o.fullRestart && !o.expectUnavailable {
		err = errors.New("drill type \"full-restart\" causes an outage, so it requires " + o.settingName("expect-unavailable"))
	}
	return name, o, err
}

// checkScheduledDrills returns the problems that would make every Job of a drill fail.
func (a *app) checkScheduledDrills(t *regions.Topology) (out regions.Problems) {
	if t.Spec.Schedules == nil {
		return nil
	}
	for i, d := range t.Spec.Schedules.Drills {
		name, o, err := (&app{process: a.process}).parseScheduledDrill(schedules.DrillArgs(d)) // its flags must not reach this command
		switch {
		case err != nil:
		case name == restoreDrill:
			err = requireRestoreDrillSupport(t, o.restore.Cluster)
		default:
			_, err = findLimitedDrillTarget(t, name, o)
		}
		if err != nil {
			out = append(out, regions.Problem{
				Severity: regions.SeverityError, Code: load.CodeInvalidSchedule, Path: fmt.Sprintf("spec.schedules.drills[%d]", i),
				Message: strings.Join(strings.Fields(formatError(err)), " "),
				Hint: nextStepHint(withFallbackHint(failure.InvalidInput(err),
					"the fields are the flags of `quorate drill run --help`")),
			})
		}
	}
	return out
}
