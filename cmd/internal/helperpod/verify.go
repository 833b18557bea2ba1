package helperpod

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const purposeVerify = "verify"

// ScratchClient is the part of a kube.Cluster that a Verification needs.
type ScratchClient interface {
	Client
	CreateScratch(ctx context.Context, scope kube.Scope, s *kube.Scratch, template corev1.PersistentVolumeClaim,
		pullSecrets []corev1.LocalObjectReference) error
	SetScratchReclaimPolicy(ctx context.Context, s *kube.Scratch) (exists bool, err error)
	DeleteScratch(ctx context.Context, s *kube.Scratch) (remaining string, err error)
	AdoptScratch(ctx context.Context, scope kube.Scope, s *kube.Scratch) (bool, error)
}

// Verification restores a snapshot in a scratch namespace, and reads it through a server that listens only on loopback.
type Verification struct {
	// Scratch describes the namespace and its PV.
	Scratch kube.Scratch

	client    ScratchClient
	scope     kube.Scope
	claim     corev1.PersistentVolumeClaim
	snapshots Snapshots
	// secrets are copied into the namespace, in addition to the image pull Secrets.
	secrets []corev1.LocalObjectReference
	// isEmpty reports whether the pod's volume has no data.
	isEmpty func(context.Context) (bool, error)
}

// NewVerification prepares a verification with the image and volumeClaimTemplate of a replica. It creates nothing.
func (t *Template) NewVerification(client ScratchClient, scope kube.Scope, p profiles.Profile) (*Verification, error) {
	return t.newVerification(client, scope, p, kube.Scratch{Name: randomName("quorate-verify-")})
}

func (t *Template) newVerification(client ScratchClient, scope kube.Scope, p profiles.Profile, s kube.Scratch) (*Verification, error) {
	s.Token = rand.Text()
	pod, err := t.NewPod(client, Options{
		Name: s.Name, Purpose: purposeVerify, Namespace: s.NamespaceName(), PVC: s.Name, IdleTimeout: shortIdleTimeout,
	})
	if err != nil {
		return nil, err
	}
	spec := &pod.Object.Spec
	spec.PriorityClassName = "" // a test must not preempt other pods
	if spec.Affinity != nil {
		spec.Affinity.PodAffinity = nil // it needs no other pod
	}
	claim, err := t.ClaimTemplate()
	return &Verification{
		Scratch: s, client: client, scope: scope, claim: claim,
		snapshots: Snapshots{Pod: pod, Profile: p},
		isEmpty: func(ctx context.Context) (bool, error) {
			_, err := pod.Tool(ctx, "check-empty", pod.DataDir)
			if failed, ran := errors.AsType[*CommandError](err); ran && failed.ExitCode == podtools.ExitNotEmpty {
				return false, nil
			}
			return true, err
		},
	}, err
}

// Run restores a local file. It returns the snapshot's revision, and the number of keys that the server reports.
// Call CleanUp even if it fails.
func (v *Verification) Run(ctx context.Context, file snapshotfile.File, progress func(string)) (regions.SnapshotInfo, error) {
	s := v.snapshots
	progress("starting " + s.Pod.String())
	if err := v.start(ctx, progress); err != nil {
		return regions.SnapshotInfo{}, err
	}
	return v.restoreAndRead(ctx, file, progress)
}

// VerifyInNamespace is a Verification without a scratch namespace or PVC. It restores a small snapshot onto an emptyDir, in a pod in the
// deployment's namespace.
func (t *Template) VerifyInNamespace(ctx context.Context, client Client, p profiles.Profile, file snapshotfile.File) error {
	name, silent := randomName("quorate-verify-"), func(string) {}
	pod, err := t.NewPod(client, Options{Name: name, Purpose: purposeVerify, IdleTimeout: shortIdleTimeout})
	if err == nil {
		err = pod.Create(ctx)
	}
	if err == nil {
		err = pod.waitAndReport(ctx, silent)
	}
	if err != nil {
		return err
	}
	v := Verification{snapshots: Snapshots{Pod: pod, Profile: p}}
	_, err = v.restoreAndRead(ctx, file, silent)
	return errors.Join(err, pod.Delete(ctx))
}

func (v *Verification) restoreAndRead(ctx context.Context, file snapshotfile.File, progress func(string)) (regions.SnapshotInfo, error) {
	s := v.snapshots
	progress("uploading the snapshot")
	if err := s.Pod.UploadFile(ctx, SnapshotPath, file); err != nil {
		return regions.SnapshotInfo{}, err
	}
	return s.TryRestore(ctx, progress)
}

// start returns once the pod runs on a volume without data.
func (v *Verification) start(ctx context.Context, progress func(string)) error {
	pod := v.snapshots.Pod
	secrets := slices.Concat(pod.Object.Spec.ImagePullSecrets, v.secrets)
	if err := v.client.CreateScratch(ctx, v.scope, &v.Scratch, v.claim, secrets); err != nil {
		return err
	}
	pod.Object.OwnerReferences = v.Scratch.Owner() // kubectl drain refuses to evict a pod without a controller
	err := poll(ctx, time.Minute, func() (string, error) {
		err := pod.Create(ctx)
		if isServiceAccountMissing(err, "default") {
			return "Kubernetes to create the default ServiceAccount in namespace " + v.Scratch.Name, nil
		}
		return "", err
	})
	if err != nil {
		return err
	}
	if err := pod.waitAndReport(ctx, progress); err != nil {
		return err
	}
	if isEmpty, err := v.isEmpty(ctx); err != nil {
		return err
	} else if !isEmpty {
		return fmt.Errorf("the scratch PVC was bound to an existing PV: %w. Its data was not changed", ErrVolumeInUse)
	}
	v.Scratch.WasEmpty = true
	// From now on, deleting the namespace also deletes the PV, even if this process is killed.
	return poll(ctx, time.Minute, func() (string, error) {
		_, err := v.client.SetScratchReclaimPolicy(ctx, &v.Scratch)
		if errors.Is(err, kube.ErrObjectChanged) {
			return "the update of PV " + v.Scratch.Volume, nil
		}
		return "", err
	})
}

// CleanUp deletes the namespace, and its PV if that was provisioned for it. Cancelling ctx ends only the wait for the deletion.
func (v *Verification) CleanUp(ctx context.Context) error {
	requests := context.WithoutCancel(ctx)
	if v.Scratch.WasEmpty && v.Scratch.Remains && v.snapshots.Profile.Archive == nil { // a job erases its own data
		erase, cancel := context.WithTimeout(requests, time.Minute)
		_ = v.snapshots.Reset(erase) // the caller reports that the PV remains, and may still have data
		cancel()
	}
	return poll(ctx, deleteTimeout, func() (string, error) {
		remaining, err := v.client.DeleteScratch(requests, &v.Scratch)
		if remaining != "" {
			remaining += " to be deleted"
		}
		return remaining, err
	})
}
