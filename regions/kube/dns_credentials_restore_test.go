package kube

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/regions"
)

// simulateBackupRestore deletes an object and recreates it with the same content, with all fields owned by the restore tool.
func simulateBackupRestore(t *testing.T, c *Cluster, kind string, object runtime.Object) {
	t.Helper()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		t.Fatal(err)
	}
	content["apiVersion"], content["kind"] = "v1", kind
	resolved, err := c.resolveObject(t.Context(), content, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := resolved.client.Delete(t.Context(), resolved.ref.Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	createAsManager(t, c, withoutServerFields(resolved.object).Object, "velero-server")
}

func TestCredentialsAreRenewedAfterBackupRestore(t *testing.T) {
	c, namespace := newSandboxNamespace(t)
	createDNSServerAccount(t, c, namespace)
	scope := newInClusterDNSScope(t, c, namespace, time.Now)
	mustIssueAndStoreToken(t, c, scope)
	before := mustGetCredentialsSecret(t, c, namespace)
	simulateBackupRestore(t, c, "Secret", before)
	mustIssueAndStoreToken(t, c, scope)
	after := mustGetCredentialsSecret(t, c, namespace)
	if key := regions.CredentialsTokenKey("c1"); len(after.Data[key]) == 0 || string(after.Data[key]) == string(before.Data[key]) {
		t.Error("the old token is still there")
	}
	if due := mustObserve(t, c, scope).DNSServer.CredentialFor("c1").Due; due != "" {
		t.Errorf("it is due: %s", due)
	}
}
