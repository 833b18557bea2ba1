package kube

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// dryRunInDefaultNamespace validates an object whose namespace does not exist yet, by dry-running it under a unique name in namespace
// default. It ignores results that are specific to that namespace: permissions, quotas, limits, policies and Pod Security.
func (c objectComparer) dryRunInDefaultNamespace(ctx context.Context, t resolvedObject, original dryRunResult,
	collector *warningCollector,
) (dryRunResult, error) {
	ref := t.ref
	ref.Namespace, ref.Name = metav1.NamespaceDefault, c.uniqueDryRunName(ref.Name)
	fallback, err := c.resolveRef(ctx, ref)
	if err != nil {
		return original, err
	}
	object := t.object.DeepCopy()
	object.SetNamespace(ref.Namespace)
	object.SetName(ref.Name)
	ctx, fallbackWarnings := withWarningCollector(ctx)
	_, err = c.serverSideApply(ctx, fallback, object, metav1.ApplyOptions{FieldManager: ManagerQuorate, DryRun: []string{metav1.DryRunAll}})
	for _, text := range fallbackWarnings.sortedWarnings() {
		if !strings.Contains(text, "violate PodSecurity") {
			collector.add(text)
		}
	}
	var unreachable *Unreachable
	switch {
	case errors.As(err, &unreachable):
		return original, err
	case isValidationError(err):
		text := strings.ReplaceAll(apiErrorMessage(err), ref.Namespace+"/"+ref.Name, t.ref.Namespace+"/"+t.ref.Name)
		return dryRunResult{rejected: strings.ReplaceAll(text, ref.Name, t.ref.Name)}, nil
	}
	return original, nil
}

// uniqueDryRunName appends a keyed digest to name, so that it matches no existing object.
func (c objectComparer) uniqueDryRunName(name string) string {
	const limit = 40 // keeps the result within every kind's name limit
	_, digest, _ := strings.Cut(c.masker.digest([]byte(name)), ":")
	return strings.TrimRight(name[:min(len(name), limit)], "-.") + "-" + digest
}

// isValidationError reports whether the API server rejected the object itself. Admission policies and webhooks use the same status codes,
// but may be specific to a namespace.
func isValidationError(err error) bool {
	admissionDenial := regexp.MustCompile(`denied (the )?request|does not support dry run`)
	switch httpStatusCode(err) {
	case http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusInternalServerError:
		return isObjectRejected(err) && !admissionDenial.MatchString(err.Error())
	}
	return false
}
