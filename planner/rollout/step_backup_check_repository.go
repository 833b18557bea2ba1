package rollout

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
)

// checkRepositoryStep runs the profile's archive.check in one cluster after another.
type checkRepositoryStep struct{ stepBase }

func newCheckRepositoryAction(b stepBase) stepAction {
	if a := b.run.Profile.Archive; a == nil || a.Check == nil {
		return nil
	}
	return checkRepositoryStep{b}
}

func (c checkRepositoryStep) performStep(ctx context.Context) error {
	if c.run.SkipPreflight {
		c.warn("the backup repository was not checked, because of --skip-preflight or an automatic rollback")
		return nil
	}
	if err := c.journalIntent(ctx, c.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	check, clusters := archive.Check{ID: c.run.Run}, c.step.Payload.Peers
	for i, cluster := range clusters {
		check.Cluster, check.Last = cluster, i == len(clusters)-1
		problem, err := c.runCheck(ctx, check)
		switch {
		case err == nil && problem == "":
			check.Previous = cluster
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, ErrForbidden), err != nil && c.step.Payload.Optional:
			c.warn("the backup repository was not checked in " + cluster + ": " + texts.SafeLine(err.Error()))
		case err != nil:
			return fmt.Errorf("cannot check the backup repository in %s (to skip the check, add --skip-preflight): %w", cluster, err)
		case c.step.Payload.Optional:
			c.warn("the backup repository does not work in " + cluster + ", so a primary there could not archive: " + problem)
		default:
			return &CheckError{Refusals: []planner.Refusal{{
				Code: "unusable-repository", Cluster: cluster, Step: c.step.ID,
				Message: "the backup repository does not work in " + cluster + ": " + problem,
				Hint: "no replica was updated. Correct spec.image, spec.archive, or the Secret or ServiceAccount in that cluster, then " +
					"re-run the command. If only the replicas can reach the repository, or the change cannot wait for it, add " +
					"--skip-preflight",
			}}}
		}
	}
	return nil
}

// runCheck returns the problem that the profile's command reports, or "".
func (c checkRepositoryStep) runCheck(ctx context.Context, check archive.Check) (problem string, _ error) {
	seen, err := c.run.observeAll(ctx, []string{check.Cluster})
	if err != nil {
		return "", err
	}
	if recorded := seen.states[check.Cluster].Stored.Database.ClusterID; archive.IsGenerationName(recorded) {
		check.Generation = recorded
	}
	spec, _ := c.run.Topology.ClusterByName(check.Cluster)
	id := regions.ReplicaID{Cluster: check.Cluster, Pool: c.run.Topology.Pools(spec)[0].Name}
	hook := check.Hook(c.run.Profile.Archive, c.run.Topology)
	argv, err := hook.CommandFor(c.databaseClient().declaredHost(id), c.run.Profile.SeedPort, "")
	if err != nil {
		return "", err
	}
	result, err := c.run.Images.RunInImage(ctx, ImageRun{
		Cluster: id.Cluster, Pool: id.Pool, StartTimeout: c.waitTimeout(), Timeout: hook.TimeoutDuration(),
		Argv:      lists.Map(argv, strings.NewReplacer("$", "$$").Replace), // the kubelet expands variables in a container's command
		AsReplica: true, Without: c.run.Topology.ProfileFacts().Certificates.Directory,
	}, func(pending string) {
		c.run.emitEvent(c.run.newStepEvent(EventStepWait, c.step, "waiting for "+pending))
	})
	if err != nil || result.ExitCode == 0 {
		return "", err
	}
	return fmt.Sprintf("%s (exit code %d)", lastLine(result.Stderr), result.ExitCode), nil
}

func (c checkRepositoryStep) warn(message string) {
	event := c.run.newStepEvent(EventNote, c.step, "warning: "+message)
	event.Code = "repository-unchecked"
	c.run.emitEvent(event)
}
