package session

import "quorate.dev/quorate/regions"

// EnvNotifyURL is the environment variable that holds the webhook URL.
const EnvNotifyURL = "QUORATE_NOTIFY_URL"

func secretEnvVars(t *regions.Topology) []string { return append(tsigKeyEnvVars(t), EnvNotifyURL) }

// tsigKeyEnvVars returns the default variables and those that the topology names.
func tsigKeyEnvVars(t *regions.Topology) []string {
	out := []string{"QUORATE_TSIG_KEY", "QUORATE_TRANSFER_KEY"}
	for _, p := range t.Spec.DNS.Publish {
		if p.RFC2136 != nil {
			out = append(out, p.RFC2136.KeyEnv, p.RFC2136.TransferKeyEnv)
		}
	}
	return out
}
