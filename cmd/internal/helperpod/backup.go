package helperpod

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const purposeBackup = "backup"

const (
	// shortIdleTimeout applies to pods whose commands follow each other directly. The pod of a killed process then soon releases its
	// storage and its share of a ResourceQuota.
	shortIdleTimeout = 2 * time.Minute
	// startTimeout includes image pulls, volume provisioning and a node scale-up.
	startTimeout = 10 * time.Minute
	// connectTimeout includes the time that a network plugin takes to apply a new NetworkPolicy.
	connectTimeout = time.Minute
)

const (
	// smallSnapshot is the size up to which a snapshot and the quorate binary fit a default limit on ephemeral storage, such as the 1 GiB
	// of GKE Autopilot.
	smallSnapshot = 256 << 20
	// storageOverhead covers the quorate binary and the logs.
	storageOverhead = 512 << 20
)

// BackupClient is the part of a kube.Cluster that a Backup needs.
type BackupClient interface {
	Client
	ReadPod(ctx context.Context, namespace, name string) (object map[string]any, ready bool, err error)
	AllowHelperTraffic(ctx context.Context, helper, replica *corev1.Pod, port int) error
	DeleteFinishedHelpers(ctx context.Context, scope kube.Scope, purpose, finished string) (running []string, err error)
}

// Backup takes a snapshot of a running replica. The helper pod is derived from the replica's live pod, so the replica's cluster need not
// be in the topology.
type Backup struct {
	Topology *regions.Topology
	Profile  profiles.Profile
	Replica  regions.ReplicaID
	Client   BackupClient
	Scope    kube.Scope
	// Progress receives one line for each stage. Warn receives problems that do not affect the snapshot.
	Progress, Warn func(string)
}

// Stream saves a snapshot in a helper pod, has the database's tools check it, and copies it to out. It deletes the objects that it has
// created, even if ctx is cancelled.
func (b Backup) Stream(ctx context.Context, out io.Writer) (regions.SnapshotInfo, error) {
	return b.streamWithStorage(ctx, out, 0)
}

// streamWithStorage uses a pod that requests this much ephemeral storage. A pod that requests none is replaced if it finds that the
// database is large.
func (b Backup) streamWithStorage(ctx context.Context, out io.Writer, storage int64) (regions.SnapshotInfo, error) {
	var none regions.SnapshotInfo
	replica, object, err := b.readReplica(ctx)
	if err != nil {
		return none, err
	}
	host := strings.TrimSuffix(planner.HostnameFromPod(b.Topology, b.Replica, object), ".")
	pod, err := b.newPod(replica, host, storage)
	if err != nil {
		return none, err
	}
	defer func() {
		if _, err := b.Client.DeleteFinishedHelpers(context.WithoutCancel(ctx), b.Scope, purposeBackup, pod.Object.Name); err != nil {
			b.Warn(fmt.Sprintf("could not delete %s: %v. The pod exits by itself, and the next backup deletes it", pod, err))
		}
	}()
	if err := b.start(ctx, pod, replica); err != nil {
		return none, err
	}
	s := Snapshots{Pod: pod, Profile: planner.EffectiveProfileForPod(b.Topology, b.Profile, object)}
	size, err := b.waitForSize(ctx, s, host)
	if err != nil {
		return none, err
	}
	if storage == 0 && size > smallSnapshot {
		if err := pod.Delete(ctx); err != nil {
			return none, err
		}
		return b.streamWithStorage(ctx, out, size+size/8+storageOverhead) // the database may still grow
	}
	if err := b.save(ctx, s, replica, host); err != nil {
		return none, err
	}
	info, err := s.Status(ctx, SnapshotPath)
	if err != nil {
		return none, err
	}
	file, err := pod.Stat(ctx, SnapshotPath)
	if err != nil {
		return none, err
	}
	b.Progress(fmt.Sprintf("downloading the snapshot (%d bytes)", file.Size))
	return info, pod.Download(ctx, SnapshotPath, out, file)
}

func (b Backup) readReplica(ctx context.Context) (*corev1.Pod, map[string]any, error) {
	object, _, err := b.Client.ReadPod(ctx, b.Scope.Namespace, b.Replica.Pod())
	if err != nil {
		return nil, nil, err
	}
	var pod corev1.Pod
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, &pod); err != nil {
		return nil, nil, fmt.Errorf("cannot decode pod %s: %w", b.Replica, err)
	}
	if pod.Status.PodIP == "" {
		return nil, nil, fmt.Errorf("pod %s is not running", b.Replica)
	}
	return &pod, object, nil
}

// newPod returns a pod with the replica's image, user and certificates, in which host resolves to the replica without a DNS server.
func (b Backup) newPod(replica *corev1.Pod, host string, storage int64) (*Pod, error) {
	t := &Template{deployment: b.Scope.Deployment, namespace: replica.Namespace, helperImage: b.Topology.HelperImage(), replica: b.Replica}
	if t.helperImage == "" {
		return nil, ErrNoImage
	}
	spec := replica.Spec.DeepCopy()
	spec.Volumes = slices.DeleteFunc(spec.Volumes, hasServiceAccountToken)
	at := slices.IndexFunc(spec.Containers, func(c corev1.Container) bool { return c.Name == b.Scope.Container })
	t.set.Spec.Template.Labels, t.set.Spec.Template.Spec, t.database = replica.Labels, *spec, spec.Containers[max(at, 0)]
	name := randomName("quorate-backup-")
	pod, err := t.NewPod(b.Client, Options{
		Name: name, Purpose: purposeBackup, Certificates: true, IdleTimeout: shortIdleTimeout, Storage: storage,
	})
	if err != nil {
		return nil, err
	}
	pod.Object.Labels[kube.HelperNameLabel], pod.replacesPod = name, storage > 0
	if _, err := netip.ParseAddr(host); err != nil {
		pod.Object.Spec.HostAliases = []corev1.HostAlias{{IP: replica.Status.PodIP, Hostnames: []string{host}}}
	}
	return pod, nil
}

func hasServiceAccountToken(v corev1.Volume) bool {
	return v.Projected != nil &&
		slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool { return s.ServiceAccountToken != nil })
}

func randomName(prefix string) string { return prefix + strings.ToLower(rand.Text()[:10]) }

// start creates the pod and its NetworkPolicies. If a ResourceQuota has no capacity for a second helper pod, it waits for the other one.
func (b Backup) start(ctx context.Context, pod *Pod, replica *corev1.Pod) error {
	b.Progress("starting " + pod.String())
	waiting := onChange(func(pending string) { b.Progress("waiting for " + pending) })
	err := poll(ctx, startTimeout, func() (string, error) {
		others, _ := b.Client.DeleteFinishedHelpers(ctx, b.Scope, purposeBackup, "") // repeated and reported at the end
		err := pod.Create(ctx)
		if len(others) == 0 || !exceedsQuota(err) {
			return "", err
		}
		return waiting("helper pod " + texts.SafeValue(others[0]) + " of another backup to exit, because of a ResourceQuota"), nil
	})
	if err != nil {
		return err
	}
	if err := b.Client.AllowHelperTraffic(ctx, pod.Object, replica, b.Profile.SeedPort); err != nil {
		return err
	}
	return pod.waitAndReport(ctx, b.Progress)
}

// onChange returns a function that returns its argument, and passes it to report unless it equals the previous one.
func onChange(report func(string)) func(string) string {
	last := ""
	return func(text string) string {
		if text != last {
			last = text
			report(text)
		}
		return text
	}
}

// waitAndReport waits until the pod runs, and reports each reason for the delay.
func (p *Pod) waitAndReport(ctx context.Context, progress func(string)) error {
	return p.WaitUntilRunning(ctx, startTimeout, func(pending string) {
		if strings.HasSuffix(pending, ")") && !strings.HasSuffix(pending, "(ContainerCreating)") {
			progress("waiting for " + pending)
		}
	})
}

// save writes the snapshot to SnapshotPath, and checks that the replica's IP address still belonged to the same pod.
func (b Backup) save(ctx context.Context, s Snapshots, replica *corev1.Pod, host string) error {
	b.Progress("saving a snapshot of " + b.Replica.String())
	if err := s.Save(ctx, host); err != nil {
		return err
	}
	current, _, err := b.readReplica(ctx)
	if err == nil && current.UID != replica.UID {
		return fmt.Errorf("pod %s was replaced during the snapshot", b.Replica)
	}
	return err
}

// waitForSize waits until the replica is reachable, because the snapshot command waits for a connection until its own, much longer
// timeout. It returns the size of the database, or 0 if the profile cannot query it.
func (b Backup) waitForSize(ctx context.Context, s Snapshots, host string) (int64, error) {
	probe, output := cmp.Or(s.Profile.Snapshots.Size, s.Profile.Hooks.MemberIdentity), ""
	if probe == nil {
		return 0, nil
	}
	waiting := onChange(func(pending string) { b.Progress("waiting for " + pending) })
	err := poll(ctx, connectTimeout, func() (_ string, err error) {
		output, err = s.run(ctx, *probe, profiles.SnapshotArguments{Host: host})
		failed, ran := errors.AsType[*CommandError](err)
		if !ran {
			return "", err
		}
		return fmt.Sprintf("%s (%s). If a firewall or a network plugin's own policy blocks port %d, allow it for pods with the label %s=%s",
			waiting(fmt.Sprintf("%s to connect to %s", s.Pod, b.Replica)), cmp.Or(failed.Reason(), "no output"), s.Profile.SeedPort,
			kube.HelperLabel, b.Scope.Deployment), nil
	})
	if err != nil || s.Profile.Snapshots.Size == nil {
		return 0, err
	}
	return s.captureNumber(probe.Value, output)
}
