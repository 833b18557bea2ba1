// Package profiletest implements `quorate profile test`. It installs a scratch deployment that cannot affect production, and checks the
// profile's commands against the real database.
//
// Start with [Prepare] and [Test.Run] in profiletest.go. The scratch_ files derive and operate the deployment, the isolation_ files have
// the safety rules for its objects, and checker.go lists the checks.
package profiletest

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Options are the flags of the command.
type Options struct {
	// Cluster is the cluster in which the test runs. The default is the first in rollout order.
	Cluster string
	// CopySecrets are the production Secrets that the scratch deployment may use.
	CopySecrets []string
	// VolumeSize is the size of every PVC. StorageClass overrides their class, unless it is empty.
	VolumeSize, StorageClass string
	// DNSImage and ForwarderImage override the images of the topology's in-cluster DNS server.
	DNSImage, ForwarderImage string
	// AllowEgress omits the NetworkPolicy that confines the pods to the scratch namespace.
	AllowEgress bool
	// Keep leaves the scratch deployment in place.
	Keep bool
	// Timeout limits each wait of a run. GracePeriod is how long a command may fail after all replicas are ready.
	Timeout, GracePeriod time.Duration
}

// Test is a test that is ready to run.
type Test struct {
	Report Report
	// Commands are those of a profile from a directory, which the user must approve. It is empty for a built-in profile.
	Commands []profiles.NamedCommand

	session    *session.Session
	production *session.Deployment
	spec       scratchSpec
	// preview and isolated are built with a placeholder for the DNS server's address.
	preview  *session.Deployment
	isolated *isolation
}

// Prepare derives and checks the scratch deployment without contacting any cluster.
func Prepare(ctx context.Context, s *session.Session, options Options) (*Test, error) {
	production, err := s.LoadDeployment(ctx)
	if err != nil {
		return nil, err
	}
	cluster, err := chooseCluster(production, options.Cluster)
	if err != nil {
		return nil, err
	}
	suffix := make([]byte, 4)
	if _, err := io.ReadFull(s.Random, suffix); err != nil {
		return nil, fmt.Errorf("cannot generate a name for the scratch deployment: %w", err)
	}
	t := &Test{session: s, production: production, spec: scratchSpec{
		production: production.Topology, cluster: cluster, name: namePrefix + hex.EncodeToString(suffix), options: options,
		dnsAddress: placeholderDNSAddress(cluster),
	}}
	if t.preview, t.isolated, err = t.spec.build(s, 0); err != nil {
		return nil, err
	}
	if _, unused := t.isolated.secretsToCopy(); len(unused) > 0 {
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("--copy-secret %s: the scratch deployment does not use this Secret",
			texts.SafeValue(unused[0]))), "remove the flag, or correct the name")
	}
	t.Report = Report{
		FormatVersion: planner.FormatVersion, Deployment: production.Topology.Metadata.Name, Profile: production.Topology.Spec.Profile,
		Cluster: cluster.Name, Namespace: t.spec.name, Notes: lists.SortedUnique(t.isolated.notes), Refusals: t.isolated.refusals,
	}
	if production.Topology.UsesProfileDirectory() {
		t.Commands = profileCommands(t.preview.Profile)
	}
	return t, nil
}

func chooseCluster(d *session.Deployment, name string) (regions.Cluster, error) {
	cluster, found := d.Topology.ClusterByName(cmp.Or(name, d.ClusterNames()[0]))
	if !found {
		return cluster, failure.WithHint(failure.InvalidInput(fmt.Errorf("--cluster %q is not in %s", name, d.File)),
			"use one of: "+strings.Join(d.ClusterNames(), ", "))
	}
	return cluster, nil
}

// RefusalError returns an error if the test must not run.
func (t *Test) RefusalError() error {
	if len(t.Report.Refusals) == 0 {
		return nil
	}
	codes := lists.SortedUnique(lists.Map(t.Report.Refusals, func(r planner.Refusal) string { return r.Code }))
	return failure.WithHint(failure.UnsafePlan(fmt.Errorf("refused, because the test could affect production: %s (nothing was changed)",
		strings.Join(codes, ", "))), "follow the hint of each refusal, then re-run the command")
}

// Run installs the scratch deployment, runs the checks and cleans up, also if ctx is cancelled. It stores the results in t.Report. A failed
// check is not an error.
func (t *Test) Run(ctx context.Context, onResult func(Result)) (err error) {
	scratch := *t.session
	scratch.Narration, scratch.Interrupts, scratch.Notify = io.Discard, &session.InterruptDispatcher{}, session.NotifyConfig{}
	scratch.PlanOptions, scratch.Terminal = planner.Input{}, nil
	w, err := scratch.ConnectToScratch(t.preview)
	if err != nil {
		return err
	}
	client := w.ByName[t.spec.cluster.Name]
	secrets, err := t.checkCluster(ctx, client)
	if err != nil {
		return err
	}
	if scratch.StateDir, err = os.MkdirTemp("", namePrefix); err != nil {
		return fmt.Errorf("cannot create a directory for the test's journals: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch.StateDir)) }()

	namespace := &kube.TestNamespace{Name: t.spec.name, Token: rand.Text()}
	fmt.Fprintf(t.session.Narration, "creating namespace %s in %s; if this process is killed, run `%s`\n", namespace.Name,
		t.spec.cluster.Name, cleanUpCommand(t.session, t.spec.cluster.Name, namespace.Name))
	defer func() {
		if t.spec.options.Keep && len(t.Report.Checks) > 0 {
			t.reportKeptNamespace()
			return
		}
		cleanUpErr := deleteNamespace(ctx, t.session, t.spec.cluster.Name, client, namespace)
		t.Report.CleanedUp, err = cleanUpErr == nil, errors.Join(err, cleanUpErr)
	}()
	// An interrupt must not cancel the request, or the namespace could appear after the cleanup.
	scope := kube.Scope{Deployment: t.Report.Deployment, Namespace: t.spec.cluster.Namespace}
	if err := client.CreateTestNamespace(context.WithoutCancel(ctx), scope, namespace); err != nil {
		return err
	}
	target, err := t.createDeployment(ctx, &scratch, client, secrets)
	if err != nil {
		return err
	}
	defer target.clusters.CloseTunnels()
	t.runChecks(ctx, target, onResult)
	return context.Cause(ctx)
}

func (t *Test) reportKeptNamespace() {
	fmt.Fprintf(t.session.Narration, "keeping namespace %s, with its volumes and any copied Secrets\n  inspect it: kubectl --context %s "+
		"-n %[1]s get pods\n  delete it:  %[3]s\n", t.spec.name, planner.ShellQuote(t.spec.cluster.Context),
		cleanUpCommand(t.session, t.spec.cluster.Name, t.spec.name))
}

// checkStorage refuses StorageClasses that could give a scratch PVC existing data.
func (t *Test) checkStorage(ctx context.Context, client *kube.Cluster) error {
	unclaimed, err := client.ListUnclaimedVolumes(ctx, t.isolated.storageClasses)
	if err != nil {
		return err
	}
	if len(unclaimed) > 0 {
		t.isolated.refuse(codeExistingVolume, "pass --storage-class with a class that provisions new volumes and has no unclaimed PVs",
			"a scratch PVC could be bound to the existing PV %s, which may hold data or be reserved for production", unclaimed[0])
	}
	shared, err := client.ListSharedPathClasses(ctx, t.isolated.storageClasses)
	if len(shared) > 0 {
		t.isolated.refuse(codeExistingVolume, "pass --storage-class with a class that gives every PVC its own volume",
			"StorageClass %s does not include the namespace in a volume's path, so a scratch PVC could get production's data", shared[0])
	}
	return err
}

// checkCluster applies the safety rules that need the cluster, before anything is created. It returns the Secrets to copy.
func (t *Test) checkCluster(ctx context.Context, client *kube.Cluster) ([]object, error) {
	if err := t.requirePermissions(ctx, client); err != nil {
		return nil, err
	}
	if err := t.checkStorage(ctx, client); err != nil {
		return nil, err
	}
	var secrets []object
	names, _ := t.isolated.secretsToCopy()
	for _, name := range names {
		secret, err := client.ReadSecretForCopy(ctx, t.spec.cluster.Namespace, t.spec.name, name)
		if err != nil {
			return nil, fmt.Errorf("--copy-secret %s: %w", name, err)
		}
		copied, err := runtime.DefaultUnstructuredConverter.ToUnstructured(secret)
		if err != nil {
			return nil, fmt.Errorf("--copy-secret %s: %w", name, err)
		}
		if !slices.Contains(t.isolated.pullSecrets(), name) { // it only names registries
			t.isolated.checkTexts("Secret "+name, textsOf(copied))
		}
		secrets = append(secrets, copied)
	}
	t.Report.Refusals = t.isolated.refusals
	if err := t.RefusalError(); err != nil {
		return nil, err
	}
	return secrets, warnAboutOtherTests(ctx, t.session, t.spec.cluster.Name, client, t.Report.Deployment)
}

func (t *Test) requirePermissions(ctx context.Context, client *kube.Cluster) error {
	required := access.Requirements(access.ProfileTest, t.production.PermissionContext(t.spec.cluster))
	denied, err := client.MissingPermissions(ctx, access.PermissionsOf(required))
	missing := lists.Map(access.MissingRequirements(required, denied), access.Requirement.String)
	if err != nil || len(missing) == 0 {
		return err
	}
	return failure.WithHint(failure.UnsafePlan(fmt.Errorf("refused: %d cluster-wide permissions are missing in %s, such as: %s (nothing "+
		"was changed)", len(missing), t.spec.cluster.Name, missing[0])), fmt.Sprintf("ask a cluster administrator to run the test, or to "+
		"grant the permissions printed by `quorate rbac --mode %s --cluster %s --user NAME`", access.ProfileTest, t.spec.cluster.Name))
}

// createDeployment creates the objects that must exist before the installation, and builds the deployment with the real DNS address.
func (t *Test) createDeployment(ctx context.Context, s *session.Session, client *kube.Cluster, early []object) (*scratchDeployment, error) {
	if !t.spec.options.AllowEgress {
		early = append(early, egressPolicy(t.spec.name)) // before any pod can start
	}
	for _, o := range early {
		if _, err := client.Apply(ctx, o, kube.ApplyOptions{Manager: kube.ManagerQuorate}); err != nil {
			return nil, err
		}
	}
	spec, objects := t.spec, t.isolated.objects
	service := objects[slices.IndexFunc(objects, func(o object) bool { return o["kind"] == "Service" && t.isolated.isDNSServer(o) })]
	deleteFields(child(service, "spec"), "clusterIP", "clusterIPs")
	address, err := client.AllocateClusterIP(ctx, service)
	if err == nil {
		spec.dnsAddress, err = netip.ParseAddr(address)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot allocate an address for the scratch DNS server: %w", err)
	}
	target := &scratchDeployment{session: s, cluster: spec.cluster.Name, progress: t.session.Narration}
	for extra := range target.builds {
		var isolated *isolation
		if target.builds[extra], isolated, err = spec.build(s, extra); err != nil {
			return nil, err
		}
		if t.Report.Refusals = isolated.refusals; len(isolated.refusals) > 0 { // a file has changed since Prepare
			return nil, t.RefusalError()
		}
	}
	target.current = target.builds[0]
	target.clusters, err = s.ConnectToScratch(target.current)
	return target, err
}

func (t *Test) runChecks(ctx context.Context, target *scratchDeployment, onResult func(Result)) {
	d := target.current
	c := &checker{
		target: target, topology: d.Topology, profile: d.Profile, pool: d.Topology.PoolNames()[0],
		grace: t.spec.options.GracePeriod, timeout: t.spec.options.Timeout, now: t.session.Now, onResult: onResult,
	}
	if d.Topology.Spec.Base != "" {
		c.pool = t.spec.scaledPool()
	}
	c.findFailures = func(r Result) []podlogs.Failure {
		since := c.now().Add(-time.Duration(r.DurationSeconds * float64(time.Second)))
		failures := podlogs.FindFailures(ctx, target.clusters.LogSources(target.cluster), since, r.Message)
		podlogs.WriteTails(ctx, t.session.Terminal, failures)
		return lists.Map(failures, func(f podlogs.Failure) podlogs.Failure { f.LogsCommand = ""; return f }) // it would read production
	}
	c.initMonitor()
	target.intercept = c.monitor.intercept
	t.Report.Checks = c.runAll(ctx)
	t.Report.NotExercised = slices.DeleteFunc(c.monitor.keysWithPrefix(""), c.monitor.wasExercised)
	t.Report.Passed = ctx.Err() == nil && t.Report.Count(Fail) == 0
}
