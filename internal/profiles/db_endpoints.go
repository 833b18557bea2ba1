package profiles

import (
	"errors"
	"slices"
)

// Endpoints describes the proxies that spec.endpoints adds to every cluster. Only built-in manifests have them.
type Endpoints struct {
	// Image is an example for spec.endpoints.image, and Images are the rules for that field.
	Image  string      `yaml:"image"`
	Images []ValueRule `yaml:"images"`
	// Port is the Service's port for writes.
	Port int `yaml:"port"`
	// Configuration is the key of the proxies' ConfigMap that they reload without a restart.
	Configuration string `yaml:"configuration"`
	// Status runs in a proxy, and prints what it has loaded and where it sends writes.
	Status Hook `yaml:"status"`
	// Probe runs in a replica during a drill, and connects through the Service that {request} names. It exits with 127 if it cannot.
	Probe *Hook `yaml:"probe" json:",omitempty"`
	// ConnectionString is what applications connect with. {endpoints} is the Service's host:port.
	ConnectionString string `yaml:"connectionString"`
	// ClientAuthentication has further rules for spec.clientAuthentication, which apply only with spec.endpoints.
	ClientAuthentication []ValueRule `yaml:"clientAuthentication"`
}

// ConnectionStringFor expands ConnectionString.
func (e *Endpoints) ConnectionStringFor(address string) string {
	return ReplacePlaceholders(e.ConnectionString, placeholderEndpoints, address)
}

func (e *Endpoints) validate(fieldPath string, port int) []error {
	if e == nil {
		return nil
	}
	errs := slices.Concat(e.Status.validate(fieldPath+".status", port), validateValueRules(fieldPath+".images", e.Images),
		validateValueRules(fieldPath+".clientAuthentication", e.ClientAuthentication))
	if e.Probe != nil {
		errs = append(errs, e.Probe.WithPlaceholders(PlaceholderRequest, "").validate(fieldPath+".probe", port)...)
	}
	if e.Port < 1 || e.Configuration == "" {
		errs = append(errs, errors.New(fieldPath+`: the fields "port" and "configuration" are required`))
	}
	return errs
}
