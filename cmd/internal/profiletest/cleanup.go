package profiletest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/kube"
)

const (
	cleanUpTimeout      = 5 * time.Minute
	cleanUpPollInterval = 500 * time.Millisecond
)

// CleanUp deletes the scratch namespace of a test that was killed, and its PVs. It refuses any other namespace. With dryRun, it only
// checks the namespace.
func CleanUp(ctx context.Context, s *session.Session, clusterName, name string, dryRun bool) error {
	w, err := s.OpenClusters(ctx)
	if err != nil {
		return err
	}
	cluster, err := chooseCluster(w.Deployment, clusterName)
	if err != nil {
		return err
	}
	client, deployment := w.ByName[cluster.Name], w.Topology.Metadata.Name
	namespaces, err := client.ListTestNamespaces(ctx, deployment)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(namespaces, func(n kube.TestNamespace) bool { return n.Name == name })
	switch {
	case at < 0:
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("cluster %s has no namespace %q that a profile test of %s has created",
			cluster.Name, name, deployment)), "check the name, and select the test's cluster with --cluster")
	case dryRun:
		fmt.Fprintf(s.Narration, "namespace %s in %s and its PVs would be deleted\n", name, cluster.Name)
		return nil
	}
	return deleteNamespace(ctx, s, cluster.Name, client, &namespaces[at])
}

func cleanUpCommand(s *session.Session, cluster, namespace string) string {
	return fmt.Sprintf("quorate profile test -f %s --cluster %s --clean-up %s", planner.ShellQuote(s.File), cluster, namespace)
}

// warnAboutOtherTests deletes nothing, because the other tests may be running.
func warnAboutOtherTests(ctx context.Context, s *session.Session, cluster string, client *kube.Cluster, deployment string) error {
	namespaces, err := client.ListTestNamespaces(ctx, deployment)
	for _, n := range namespaces {
		fmt.Fprintf(s.Narration, "warning: another profile test has created namespace %s in %s. Unless it is still running, run `%s`\n",
			n.Name, cluster, cleanUpCommand(s, cluster, n.Name))
	}
	return err
}

// deleteNamespace also runs after an interrupt. A further interrupt ends the wait for the deletion.
func deleteNamespace(ctx context.Context, s *session.Session, cluster string, client *kube.Cluster, n *kube.TestNamespace) error {
	ctx, release := s.CleanUpContext(ctx)
	defer release()
	fmt.Fprintf(s.Narration, "deleting namespace %s and its PVs\n", n.Name)
	for deadline := s.Now().Add(cleanUpTimeout); ; timers.Sleep(ctx, cleanUpPollInterval) {
		remaining, err := client.DeleteTestNamespace(context.WithoutCancel(ctx), n)
		switch {
		case err == nil && remaining == "":
			for _, volume := range n.RemainingVolumes {
				fmt.Fprintf(s.Narration, "warning: PV %s in %s was not provisioned for this test, so it was retained. Check its content "+
					"before you reuse or delete it\n", texts.SafeValue(volume), cluster)
			}
			return nil
		case err != nil:
		case ctx.Err() != nil:
			err = fmt.Errorf("%w while waiting for %s to be deleted", context.Cause(ctx), remaining)
		case s.Now().After(deadline):
			err = fmt.Errorf("timed out after %s waiting for %s to be deleted", cleanUpTimeout, remaining)
		default:
			continue
		}
		return failure.WithHint(fmt.Errorf("could not confirm the deletion of namespace %s in %s: %w", n.Name, cluster, err),
			"if the namespace still exists, run `"+cleanUpCommand(s, cluster, n.Name)+"`")
	}
}
