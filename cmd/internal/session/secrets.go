package session

import "quorate.dev/quorate/regions"

// NotifyVariable is the environment variable that holds the webhook URL.
const NotifyVariable = "QUORATE_NOTIFY_URL"

func secretVariables(t *regions.Topology) []string { return append(keyVariables(t), NotifyVariable) }

// keyVariables returns the default variables and those that the topology names.
func keyVariables(t *regions.Topology) []string {
	out := []string{"QUORATE_TSIG_KEY", "QUORATE_TRANSFER_KEY"}
	for _, p := range t.Spec.DNS.Publish {
		if p.RFC2136 != nil {
			out = append(out, p.RFC2136.KeyEnv, p.RFC2136.TransferKeyEnv)
		}
	}
	return out
}
