package kube

import (
	"encoding/base64"
	"errors"
	"slices"

	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// checkWhole refuses a context whose secrets were left out when its file was written: `kubectl config view` prints
// placeholders in their place (k8s.io/client-go/tools/clientcmd/api, ShortenConfig and RedactSecrets).
func checkWhole(raw clientcmdapi.Config, context *clientcmdapi.Context) error {
	var given []string
	if c := raw.Clusters[context.Cluster]; c != nil {
		given = append(given, string(c.CertificateAuthorityData))
	}
	if u := raw.AuthInfos[context.AuthInfo]; u != nil {
		given = append(given, string(u.ClientCertificateData), string(u.ClientKeyData), u.Token, u.Password)
	}
	if slices.ContainsFunc(given, func(value string) bool { return slices.Contains(placeholders(), value) }) {
		return errors.New("certificates or passwords are redacted in this file. Export the kubeconfig with `kubectl config view --raw " +
			"--flatten`")
	}
	return nil
}

// placeholders returns those texts, and what they become when the file is read: data is in base64 there.
func placeholders() []string {
	out := []string{"REDACTED"}
	for _, text := range []string{"REDACTED", "DATA+OMITTED"} {
		data, _ := base64.StdEncoding.DecodeString(text) // both are base64
		out = append(out, string(data))
	}
	return out
}
