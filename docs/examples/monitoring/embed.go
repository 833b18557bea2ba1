// Package monitoring embeds the alert rules, which `quorate monitor rules` prints.
package monitoring

import _ "embed"

//go:embed alerts.yaml
var rules string

// Rules returns a Prometheus rule file.
func Rules() string { return rules }
