package kube

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/regions"
)

// restored deletes an object and recreates it with the same content, with all fields owned by the restore tool.
func restored(t *testing.T, c *Cluster, kind string, read runtime.Object) {
	t.Helper()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(read)
	if err != nil {
		t.Fatal(err)
	}
	content["apiVersion"], content["kind"] = "v1", kind
	at, err := c.target(t.Context(), content, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := at.client.Delete(t.Context(), at.ref.Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	createdAs(t, c, stripped(at.object).Object, "velero-server")
}

func TestRestoredCredentials(t *testing.T) {
	c, namespace := sandboxCluster(t)
	nameServerIn(t, c, namespace)
	scope := insideScope(t, c, namespace, time.Now)
	mustIssue(t, c, scope)
	before := credentialsSecret(t, c, namespace)
	restored(t, c, "Secret", before)
	mustIssue(t, c, scope)
	after := credentialsSecret(t, c, namespace)
	if key := regions.CredentialsToken("c1"); len(after.Data[key]) == 0 || string(after.Data[key]) == string(before.Data[key]) {
		t.Error("the old token is still there")
	}
	if due := mustObserve(t, c, scope).Authority.CredentialFor("c1").Due; due != "" {
		t.Errorf("it is due: %s", due)
	}
}
