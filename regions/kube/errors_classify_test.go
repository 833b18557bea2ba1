package kube

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// A policy's message may resemble the authorizer's. Its denial of a dry run must not count as a missing permission, which plans tolerate.
func TestAdmissionDenialIsNotAMissingPermission(t *testing.T) {
	t.Parallel()
	const policyMessage = "this resource cannot be expanded without a ticket"
	for message, rejected := range map[string]bool{
		`ValidatingAdmissionPolicy 'sizes' with binding 'sizes' denied request: ` + policyMessage: true,
		`admission webhook "validation.gatekeeper.sh" denied the request: ` + policyMessage:       true,
		`User "ci" cannot patch resource "persistentvolumeclaims" in API group ""`:                false,
	} {
		denial := apierrors.NewForbidden(corev1.Resource("persistentvolumeclaims"), "data-bank-0", errors.New(message))
		result, err := classifyDryRun(pvcObjectRef("bank", "data-bank-0"), nil, denial)
		assert.NilError(t, err)
		assert.Equal(t, result.rejected != "", rejected, message)
	}
}
