package uploader

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestUploaderCannotReachCredentialsOrSkipTheUpload(t *testing.T) {
	t.Parallel()
	container := func(fields string) string { return "containers: [{image: a, " + fields + "}]\n" }
	volume := func(source string) string { return container("") + "volumes: [{name: v, " + source + "}]" }
	for text, allowed := range map[string]bool{
		container("envFrom: [{secretRef: {name: s3}}]") + "serviceAccountName: s3": true,
		volume("projected: {sources: [{serviceAccountToken: {audience: sts}}]}"):   true,
		volume("secret: {secretName: s3}"):                                         true,

		container("envFrom: [{secretRef: {name: kube}}]"):                                   false,
		container("env: [{name: A, valueFrom: {secretKeyRef: {name: kube, key: config}}}]"): false,
		container("volumeMounts: [{name: kubeconfig, mountPath: /k}]"):                      false,
		container("restartPolicy: Always"):                                                  false,
		container("securityContext: {privileged: true}"):                                    false,
		container("arg: [typo]"):                                                            false,
		container("") + "automountServiceAccountToken: true":                                false,
		container("") + "volumes: [{name: state, emptyDir: {}}]":                            false,
		volume("secret: {secretName: kube}"):                                                false,
		volume("projected: {sources: [{secret: {name: kube}}]}"):                            false,
		volume("projected: {sources: [{serviceAccountToken: {path: t}}]}"):                  false,
		volume("hostPath: {path: /}"):                                                       false,
		"containers: [{image: a}, {image: b}]":                                              false,
		"":                                                                                  false,
	} {
		_, err := Parse([]byte(text), "kube", Snapshot)
		assert.Check(t, (err == nil) == allowed, "%s: %v", text, err)
	}
}
