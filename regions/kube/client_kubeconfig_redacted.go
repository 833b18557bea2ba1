package kube

import (
	"encoding/base64"
	"errors"
	"slices"

	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// rejectRedactedKubeconfig rejects a context whose credentials `kubectl config view` replaced with placeholders
// (k8s.io/client-go/tools/clientcmd/api, ShortenConfig and RedactSecrets).
func rejectRedactedKubeconfig(raw clientcmdapi.Config, context *clientcmdapi.Context) error {
	var given []string
	if c := raw.Clusters[context.Cluster]; c != nil {
		given = append(given, string(c.CertificateAuthorityData))
	}
	if u := raw.AuthInfos[context.AuthInfo]; u != nil {
		given = append(given, string(u.ClientCertificateData), string(u.ClientKeyData), u.Token, u.Password)
	}
	if slices.ContainsFunc(given, func(value string) bool { return slices.Contains(redactionPlaceholders(), value) }) {
		return errors.New("certificates or passwords are redacted in this file. Export the kubeconfig with `kubectl config view --raw " +
			"--flatten`")
	}
	return nil
}

// redactionPlaceholders includes the base64-decoded forms, which is how the data fields are loaded.
func redactionPlaceholders() []string {
	out := []string{"REDACTED"}
	for _, text := range []string{"REDACTED", "DATA+OMITTED"} {
		data, _ := base64.StdEncoding.DecodeString(text) // both are valid base64
		out = append(out, string(data))
	}
	return out
}
