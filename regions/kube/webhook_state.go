package kube

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

const (
	webhookReportKey     = "report.json"
	webhookReportVersion = "1.1"
	// managerWebhook is the field manager of what the overlay leaves out: the webhook's report, its certificate and that one's
	// registration, and the records of the Jobs.
	managerWebhook = "quorate-webhook"
)

// readWebhookState returns nil if the scope has no webhook. A role that was printed without one may not read it, which is no error.
func (a dnsServerReader) readWebhookState(ctx context.Context, scope Scope) (*regions.EvictionWebhookState, error) {
	if scope.Webhook == nil {
		return nil, nil
	}
	state := &regions.EvictionWebhookState{}
	err := runConcurrently(
		func() error {
			server, readable, err := a.readDNSServerState(ctx, scope.forWebhook())
			if err == nil {
				state.Server, state.CredentialsUnknown = *server, !readable
			}
			return err
		},
		func() (err error) { state.Report, _, err = a.credentials.readWebhookReport(ctx, scope); return err },
		func() error {
			if scope.Webhook.Published {
				return nil
			}
			var err error
			if _, state.CertificateDue, err = a.credentials.checkWebhookCertificate(ctx, scope); apierrors.IsForbidden(err) {
				return nil
			}
			return err
		},
	)
	if _, forbidden := errors.AsType[*Forbidden](err); forbidden {
		return &regions.EvictionWebhookState{Forbidden: true, CredentialsUnknown: true}, nil
	}
	return state, err
}

// readWebhookReport returns an empty report if there is none, or if it cannot be decoded.
func (s credentialStore) readWebhookReport(ctx context.Context, scope Scope) (_ regions.EvictionWebhookReport, version string, _ error) {
	stored, err := nilIfNotFound(getObject(ctx, s.connection, "ConfigMap", s.clientset.CoreV1().ConfigMaps, scope.Namespace,
		drains.StatusName(scope.Deployment)))
	if stored == nil {
		return regions.EvictionWebhookReport{}, "", err
	}
	var report regions.EvictionWebhookReport
	if json.Unmarshal([]byte(stored.Data[webhookReportKey]), &report) != nil || !strings.HasPrefix(report.FormatVersion, "1.") {
		report = regions.EvictionWebhookReport{}
	}
	return report, stored.ResourceVersion, nil
}

// ReadWebhookReport returns an empty report if there is none.
func (s credentialStore) ReadWebhookReport(ctx context.Context, scope Scope) (regions.EvictionWebhookReport, error) {
	report, _, err := s.readWebhookReport(ctx, scope)
	return report, err
}

// UpdateWebhookReport edits the report of the cluster's webhook. It starts over if the other pod has changed it meanwhile.
func (s credentialStore) UpdateWebhookReport(ctx context.Context, scope Scope, edit func(*regions.EvictionWebhookReport)) (err error) {
	for range 5 {
		if err = s.editWebhookReport(ctx, scope, edit); !apierrors.IsConflict(err) {
			break
		}
	}
	return err
}

func (s credentialStore) editWebhookReport(ctx context.Context, scope Scope, edit func(*regions.EvictionWebhookReport)) error {
	report, version, err := s.readWebhookReport(ctx, scope)
	if err != nil {
		return err
	}
	edit(&report)
	report.FormatVersion = webhookReportVersion
	text, err := json.Marshal(report)
	if err != nil {
		return err
	}
	return s.patchOutsideOverlay(ctx, regions.ObjectRef{
		APIVersion: "v1", Kind: "ConfigMap", Namespace: scope.Namespace, Name: drains.StatusName(scope.Deployment),
	}, map[string]any{"metadata": map[string]any{"resourceVersion": version}, "data": map[string]any{webhookReportKey: string(text)}})
}

func (s credentialStore) patchOutsideOverlay(ctx context.Context, ref regions.ObjectRef, patch map[string]any) error {
	t, err := s.resolveRef(ctx, ref)
	if err != nil {
		return err
	}
	body, err := json.Marshal(patch)
	if err != nil {
		return err
	}
	return s.doRequest(ctx, "patch "+ref.String(), func(ctx context.Context) error {
		_, err := t.client.Patch(ctx, ref.Name, types.StrategicMergePatchType, body, metav1.PatchOptions{FieldManager: managerWebhook})
		return err
	})
}

// ProbeWebhook reports whether the API server calls the webhook. It evicts a nonexistent pod as a dry run, which the webhook denies.
func (s credentialStore) ProbeWebhook(ctx context.Context, scope Scope, denial string) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := s.clientset.CoreV1().Pods(scope.Namespace).EvictV1(ctx, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Namespace: scope.Namespace, Name: drains.ProbeName(scope.Deployment)},
		DeleteOptions: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}},
	})
	return err != nil && strings.Contains(err.Error(), denial)
}

// ReadPodMetadata returns nil if the pod does not exist.
func (s credentialStore) ReadPodMetadata(ctx context.Context, namespace, name string) (*metav1.ObjectMeta, error) {
	pod, err := nilIfNotFound(getObject(ctx, s.connection, "Pod", s.clientset.CoreV1().Pods, namespace, name))
	if pod == nil {
		return nil, err
	}
	return &pod.ObjectMeta, nil
}
