package rollout

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// ImageRunner runs commands in an image that no replica uses yet.
type ImageRunner interface {
	// RunInImage runs argv in a temporary pod with the desired database image of a pool, and deletes the pod. The result has output only
	// if the command failed. waiting receives what the pod waits for.
	RunInImage(ctx context.Context, run ImageRun, waiting func(string)) (ExecResult, error)
}

// ImageRun is a command for an ImageRunner.
type ImageRun struct {
	Cluster, Pool         string
	Argv                  []string
	StartTimeout, Timeout time.Duration // of the pod's start, and of the command
	// AsReplica gives the pod the database container's variables and volumes, except its PVCs and whatever is mounted at Without.
	AsReplica bool
	Without   string
}

// checkImageStep runs the profile's upgrade.imageCheck.
type checkImageStep struct{ stepBase }

func newCheckImageAction(b stepBase) stepAction {
	if b.run.Profile.Upgrade.ImageCheck == nil {
		return nil
	}
	return checkImageStep{b}
}

func (c checkImageStep) performStep(ctx context.Context) error {
	check, cluster := c.run.Profile.Upgrade.ImageCheck, c.step.Cluster
	current, err := c.queryCurrent(ctx, check.Current)
	if err != nil {
		return err
	}
	host := c.databaseClient().declaredHost(regions.ReplicaID{Cluster: cluster, Pool: c.step.Payload.Pool})
	hook := check.Run.WithPlaceholders(profiles.PlaceholderBootstrap, strconv.FormatBool(c.step.Payload.Bootstraps))
	argv, err := dbconfig.WithDesired(hook, c.run.Topology).CommandFor(host, c.run.Profile.SeedPort, current)
	if err != nil {
		return err
	}
	files, err := scripts.FilesOf(scripts.Find(c.run.Topology, c.run.Profile.Scripts, c.run.Desired[cluster])).Unpacked()
	if err != nil {
		return fmt.Errorf("cannot check the image in %s: %w", cluster, err)
	}
	for _, name := range check.Scripts {
		argv = append(argv, strings.ReplaceAll(files[name], "$", "$$")) // the kubelet expands variables in a container's command
	}
	if err := c.journalIntent(ctx, c.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	run := ImageRun{
		Cluster: cluster, Pool: c.step.Payload.Pool, Argv: argv, StartTimeout: c.waitTimeout(), Timeout: check.Run.TimeoutDuration(),
	}
	result, err := c.run.Images.RunInImage(ctx, run, func(pending string) {
		c.run.emitEvent(c.run.newStepEvent(EventStepWait, c.step, "waiting for "+pending))
	})
	switch {
	case err != nil:
		return fmt.Errorf("cannot check the image in %s: %w", cluster, err)
	case result.ExitCode != 0:
		return &CheckError{Refusals: []planner.Refusal{{
			Code: "unsupported-image", Cluster: cluster, Step: c.step.ID,
			Message: "the image cannot be used in " + cluster + ": " + lastLine(result.Stderr),
			Hint:    "no replica has run the image. Correct spec.image, then re-run the command",
		}}}
	}
	return nil
}

// queryCurrent returns the value that all running replicas report, or "" if there is no database yet.
func (c checkImageStep) queryCurrent(ctx context.Context, hook *profiles.Hook) (current string, _ error) {
	if hook == nil || c.run.plan.Lifecycle().IsNew() {
		return "", nil
	}
	err := c.waiter().pollUntil(ctx, waitSpec{
		timeout: c.waitTimeout(), pollInterval: guardPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			cause := "no replica is running"
			seen, err := c.run.observeAll(ctx, c.run.activeClusters())
			if err != nil {
				return nil, err
			}
			for _, state := range seen.sortedStates() {
				for _, pod := range state.MemberPods() {
					if !pod.Running() {
						continue
					}
					result, err := c.databaseClient().runHook(ctx, pod.ID, *hook)
					value, missing := hook.Extract(result.Stdout)
					switch {
					case err != nil || missing != nil || result.ExitCode != 0: // it may have no data yet
						cause = pod.ID.String() + ": " + lastLine(result.Stderr+result.Failure)
					case current != "" && current != value:
						return nil, fmt.Errorf("the replicas report both %s and %s for upgrade.imageCheck.current. Run `quorate status`",
							texts.SafeValue(current), texts.SafeValue(value))
					default:
						current = value
					}
				}
			}
			if current == "" {
				return []string{"a replica to report the version of its data (" + cause + ")"}, nil
			}
			return nil, nil
		},
	})
	return current, err
}
