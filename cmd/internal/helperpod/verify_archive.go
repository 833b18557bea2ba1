package helperpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/schedules"
)

// ArchiveVerification restores from a repository in a scratch namespace. Its pod is the database container without its command, its
// certificates and the deployment's DNS server. It has no other Secret than the repository's.
type ArchiveVerification struct {
	*Verification
	database dbclient.Client
	replica  dbclient.Pod
}

// ArchiveOptions are zero for `quorate backup verify`.
type ArchiveOptions struct {
	// IsDrill selects the fixed names of a restore drill, and lets the pod's node be consolidated.
	IsDrill bool
	// InNamespace runs the pod in the deployment's namespace, under the replicas' ServiceAccount.
	InNamespace bool
	// Task is the schedule of a restore drill. Such a drill may create no namespace, and uses the one that the overlay has for it.
	Task string
}

func (o ArchiveOptions) scratch(scope kube.Scope) kube.Scratch {
	s := kube.Scratch{Name: randomName("quorate-verify-")}
	if o.IsDrill {
		s.Name = regions.RestoreDrillName(scope.Deployment, scope.Namespace)
	}
	if o.Task != "" {
		s.Name, s.Namespace = schedules.ScratchName(scope.Deployment, o.Task), schedules.ScratchNamespace(scope.Deployment)
	}
	if o.InNamespace {
		s.Namespace = scope.Namespace
	}
	return s
}

// FindRestoreDrill returns what another restore drill has created in a cluster, or nil. The result supports only CleanUp.
func FindRestoreDrill(ctx context.Context, client ScratchClient, scope kube.Scope, o ArchiveOptions) (*Verification, error) {
	v := &Verification{Scratch: o.scratch(scope), client: client, scope: scope}
	if found, err := client.AdoptScratch(ctx, scope, &v.Scratch); !found {
		return nil, err
	}
	return v, nil
}

// errPodLost means that the pod was evicted or deleted, which says nothing about the backup.
var errPodLost = errors.New("a node drain or a later restore drill may have ended it")

// NewArchiveVerification prepares a verification with the configuration of a replica. It creates nothing.
func NewArchiveVerification(client ScratchClient, scope kube.Scope, t *regions.Topology, p profiles.Profile, objects []map[string]any,
	replica regions.ReplicaID, o ArchiveOptions,
) (*ArchiveVerification, error) {
	template, err := newTemplate(t, objects, replica)
	if err != nil {
		return nil, err
	}
	base, err := template.newVerification(client, scope, p, o.scratch(scope))
	if err != nil {
		return nil, err
	}
	v := &ArchiveVerification{Verification: base, replica: dbclient.Pod{ID: replica}}
	v.database = dbclient.Client{Topology: t, Port: p.SeedPort, Exec: v.exec}
	v.database.Forbidden = func(err error) bool { return errors.Is(err, errPodLost) }
	v.secrets, v.isEmpty = []corev1.LocalObjectReference{{Name: t.Spec.Archive.Secret}}, v.checkEmpty

	if o.IsDrill {
		delete(v.snapshots.Pod.Object.Annotations, annotationDoNotDisrupt)
	}
	spec := &v.snapshots.Pod.Object.Spec
	container := &spec.Containers[0]
	spec.InitContainers, spec.Volumes, spec.DNSPolicy, spec.DNSConfig, container.VolumeMounts = nil, nil, "", nil, nil
	container.Command = []string{"sleep", fmt.Sprint(int(maxLifetime.Seconds()))}
	container.Env = lists.Filter(template.database.Env, func(e corev1.EnvVar) bool { return e.ValueFrom == nil })
	addMount(spec, template.data.Mount,
		corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: v.Scratch.Name}})
	for _, mount := range template.database.VolumeMounts {
		for _, volume := range template.set.Spec.Template.Spec.DeepCopy().Volumes {
			if volume.Name == mount.Name && (volume.EmptyDir != nil || v.addConfigMap(volume.ConfigMap, objects) ||
				o.InNamespace && isTokenVolume(volume) ||
				v.addSecret(volume.Secret, t.Spec.Archive.Secret)) {
				addMount(spec, mount, volume.VolumeSource)
			}
		}
	}
	return v, nil
}

// addSecret reports whether a volume has the repository's Secret, and then makes it use a copy if other drills share the namespace.
func (v *ArchiveVerification) addSecret(volume *corev1.SecretVolumeSource, repository string) bool {
	if volume == nil || volume.SecretName != repository {
		return false
	}
	if v.Scratch.Namespace == schedules.ScratchNamespace(v.scope.Deployment) {
		volume.SecretName = cmp.Or(v.Scratch.SecretCopies[repository], randomName(v.Scratch.Name+"-"))
		v.Scratch.SecretCopies = map[string]string{repository: volume.SecretName}
	}
	return true
}

// isTokenVolume recognises the volume that a patch adds for workload identity, where no admission webhook does.
func isTokenVolume(v corev1.Volume) bool {
	return v.Projected != nil && !slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool {
		return s.ServiceAccountToken == nil
	})
}

// addConfigMap reports whether the overlay has the ConfigMap of a volume, and then makes the volume use a copy of it.
func (v *ArchiveVerification) addConfigMap(volume *corev1.ConfigMapVolumeSource, objects []map[string]any) bool {
	var c corev1.ConfigMap
	if volume == nil || runtime.DefaultUnstructuredConverter.FromUnstructured(manifest.FindObject(objects, "ConfigMap", volume.Name),
		&c) != nil || c.Name == "" {
		return false
	}
	if v.Scratch.Namespace != "" { // an earlier drill's copy may not be deleted yet
		c.Name = randomName(v.Scratch.Name + "-")
	}
	volume.Name = c.Name
	v.Scratch.ConfigMaps = append(slices.DeleteFunc(v.Scratch.ConfigMaps, func(o corev1.ConfigMap) bool { return o.Name == c.Name }), c)
	return true
}

// exec checks the pod first, because a later drill's has the same name.
func (v *ArchiveVerification) exec(ctx context.Context, _ regions.ReplicaID, argv []string) (dboutput.Output, error) {
	var stdout, stderr outputBuffer
	pod := v.snapshots.Pod
	live, err := pod.find(ctx)
	if err != nil {
		return dboutput.Output{}, err
	}
	if err := pod.failure(live); err != nil {
		return dboutput.Output{}, fmt.Errorf("%w (%w)", err, errPodLost)
	}
	code, err := v.client.Attach(ctx, kube.ExecRequest{Namespace: live.Namespace, Pod: live.Name, Container: containerName, Argv: argv},
		kube.Streams{Out: &stdout, Err: &stderr})
	return dboutput.Output{Stdout: stdout.String(), Stderr: stderr.String(), ExitCode: code}, err
}

func (v *ArchiveVerification) checkEmpty(ctx context.Context) (bool, error) {
	_, err := v.database.PollJob(ctx, v.snapshots.Profile, v.replica, archive.Request{Operation: archive.CheckEmpty})
	if errors.As(err, new(*dbclient.JobError)) {
		return false, nil
	}
	return true, err
}

// Start returns once the pod runs on an empty volume. Call CleanUp even if it fails.
func (v *ArchiveVerification) Start(ctx context.Context, progress func(string)) error {
	progress("starting " + v.snapshots.Pod.String())
	return v.start(ctx, progress)
}

// RunJob runs an operation in the pod, and returns its result.
func (v *ArchiveVerification) RunJob(ctx context.Context, request archive.Request, stall time.Duration, progress func(string)) (
	archive.Point, error,
) {
	request.ID = v.Scratch.Name
	return v.database.AwaitJob(ctx, v.snapshots.Profile, v.replica, request, stall, progress)
}
