package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Decode stores a command's container or HTTP request in its argument vector, behind one of these markers. The engine therefore passes
// only argument vectors, and the adapter reads them with ParseCommand. A profile cannot name a program that starts with markerPrefix.
const (
	markerPrefix    = "@"
	markerHTTP      = "@http"      // followed by the port and the path and, unless it is a plain GET, the scheme, method and body
	markerContainer = "@container" // followed by the container's name and the command
)

// MaxOutputBytes limits each output stream of a command, and the body of an HTTP response.
const MaxOutputBytes = 1 << 20

// HTTPRequest is an HTTP request to a port of the replica's pod. It succeeds if the status code is 2xx.
type HTTPRequest struct {
	// Port must accept connections on the pod's loopback interface.
	Port int `yaml:"port"`
	// Path starts with a slash, and may have a query string and placeholders.
	Path string `yaml:"path"`
	// TLS selects HTTPS. The server's certificate is not verified, and no client certificate is sent.
	TLS bool `yaml:"tls" json:",omitempty"`
	// Method is GET, the default, or POST.
	Method string `yaml:"method" json:",omitempty"`
	// Body requires POST, and may have placeholders. It is sent as application/json if it starts with { or [, and otherwise as text/plain.
	Body string `yaml:"body" json:",omitempty"`
}

// The lengths of an encoded HTTP request, with its marker.
const (
	plainGetLength    = 3
	fullRequestLength = 6
)

func (r HTTPRequest) encode() []string {
	argv, method := []string{markerHTTP, strconv.Itoa(r.Port), r.Path}, cmp.Or(r.Method, "GET")
	switch {
	case r.TLS:
		return append(argv, "https", method, r.Body)
	case method != "GET" || r.Body != "":
		return append(argv, "http", method, r.Body)
	}
	return argv
}

// Invocation is a parsed command: either an HTTP request or a program to run.
type Invocation struct {
	HTTP *HTTPRequest
	// Container is empty for the database container.
	Container string
	Argv      []string
}

// ParseCommand decodes the argument vector of a profile's command. Any other argument vector is a program in the database container.
func ParseCommand(argv []string) (Invocation, error) {
	switch {
	case len(argv) == 0:
		return Invocation{}, errors.New("no command specified")
	case argv[0] == markerHTTP:
		return parseHTTPCommand(argv)
	case argv[0] != markerContainer:
		return Invocation{Argv: argv}, nil
	case len(argv) < 3:
		return Invocation{}, errors.New("no command specified")
	case !containerNamePattern.MatchString(argv[1]):
		return Invocation{}, fmt.Errorf("%q is not a valid container name", argv[1])
	}
	return Invocation{Container: argv[1], Argv: argv[2:]}, nil
}

var (
	containerNamePattern = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	// httpPathPattern allows printable ASCII except # and spaces. A second leading slash would start a host name.
	httpPathPattern = regexp.MustCompile(`^/([!"$-.0-~][!"$-~]*)?$`)
)

func isFullRequest(argv []string) bool {
	return len(argv) == fullRequestLength && argv[0] == markerHTTP && (argv[3] == "http" || argv[3] == "https")
}

func parseHTTPCommand(argv []string) (Invocation, error) {
	if len(argv) != plainGetLength && !isFullRequest(argv) {
		return Invocation{}, errors.New("an HTTP request takes no arguments")
	}
	port, err := strconv.ParseUint(argv[1], 10, 16)
	if err != nil || port == 0 {
		return Invocation{}, fmt.Errorf("port %s is not between 1 and 65535", argv[1])
	}
	if _, err := url.ParseRequestURI(argv[2]); err != nil || !httpPathPattern.MatchString(argv[2]) {
		return Invocation{}, fmt.Errorf("path %q must start with a single slash and be URL-encoded, such as /healthz", argv[2])
	}
	request := &HTTPRequest{Port: int(port), Path: argv[2]}
	if isFullRequest(argv) {
		request.TLS, request.Method, request.Body = argv[3] == "https", argv[4], argv[5]
	}
	switch {
	case !slices.Contains([]string{"", "GET", "POST"}, request.Method):
		return Invocation{}, fmt.Errorf("method %q is neither GET nor POST", request.Method)
	case request.Body != "" && request.Method != "POST":
		return Invocation{}, errors.New(`"body" requires "method: POST"`)
	}
	return Invocation{HTTP: request}, nil
}

// DescribeCommand formats a command for a message, such as "GET :8080/healthz" or "dbctl ping (in container tools)".
func DescribeCommand(argv []string) string {
	switch {
	case len(argv) == plainGetLength && argv[0] == markerHTTP:
		return "GET :" + argv[1] + argv[2]
	case isFullRequest(argv) && argv[3] == "https":
		return strings.TrimSpace(argv[4]+" :"+argv[1]+argv[2]+" "+argv[5]) + " (TLS)"
	case isFullRequest(argv):
		return strings.TrimSpace(argv[4] + " :" + argv[1] + argv[2] + " " + argv[5])
	case len(argv) > 2 && argv[0] == markerContainer:
		return strings.Join(argv[2:], " ") + " (in container " + argv[1] + ")"
	case len(argv) > 0 && strings.HasPrefix(argv[len(argv)-1], `{"format_version"`): // quorate's request would bury the error
		return strings.Join(argv[:len(argv)-1], " ") + " {...}"
	}
	return strings.Join(argv, " ")
}

// ProgramName returns a command's executable, or the description of an HTTP request.
func ProgramName(argv []string) string {
	if invocation, err := ParseCommand(argv); err == nil && invocation.HTTP == nil {
		return invocation.Argv[0]
	}
	return DescribeCommand(argv)
}

func encodeCommand(argv []string, container string, request *HTTPRequest) []string {
	switch {
	case request != nil:
		return slices.Concat(request.encode(), argv)
	case container != "":
		return slices.Concat([]string{markerContainer, container}, argv)
	}
	return argv
}

// validateInvocation checks the result of encodeCommand against the fields that it encodes.
func validateInvocation(fieldPath string, argv []string, container string, request *HTTPRequest) []error {
	invocation, err := ParseCommand(argv)
	switch {
	case request != nil && (container != "" || len(argv) != len(request.encode())):
		return []error{errors.New(fieldPath + `.http: cannot be combined with "argv" or "container"`)}
	case request != nil && err != nil:
		return []error{fmt.Errorf("%s.http: %w", fieldPath, err)}
	case request != nil:
		return nil
	case container != "" && err != nil:
		return []error{fmt.Errorf("%s.container: %w", fieldPath, err)}
	case len(argv) == 0:
		return []error{errors.New(fieldPath + `.argv is empty: a command needs "argv" or "http"`)}
	case container != "":
		argv = invocation.Argv
	}
	if argv[0] == "" || strings.HasPrefix(argv[0], markerPrefix) || strings.HasPrefix(argv[0], "{") {
		return []error{fmt.Errorf("%s.argv[0]: must name a program, and cannot start with %s or a placeholder", fieldPath, markerPrefix)}
	}
	return nil
}

// normalizeCommands encodes every command in a freshly decoded definition, and makes the columns of its tables required.
func normalizeCommands[T any](definition *T) {
	visitStructs(reflect.ValueOf(definition), "", func(_ string, pointer any) {
		switch c := pointer.(type) {
		case *Hook:
			c.Argv = encodeCommand(c.Argv, c.Container, c.HTTP)
		case *HealthTable:
			c.Argv = encodeCommand(c.Argv, c.Container, c.HTTP)
		case *Client:
			c.Argv = encodeCommand(c.Argv, c.Container, nil)
		case *RowOptions:
			c.RequireColumns = true
		}
	})
}

// NamedCommand is a command of a profile.
type NamedCommand struct {
	// Path is the command's key in profile.yaml, such as hooks.healthCheck.tables[0].
	Path string
	Argv []string
}

// Commands returns every command in a profile, in the order of its fields.
func Commands(profile Profile) []NamedCommand {
	var out []NamedCommand
	visitStructs(reflect.ValueOf(&profile), "", func(path string, pointer any) {
		var argv []string
		switch c := pointer.(type) {
		case *Hook:
			argv = c.Argv
		case *HealthTable:
			argv = c.Argv
		case *Client:
			argv = c.Argv
		}
		if len(argv) > 0 {
			out = append(out, NamedCommand{Path: path, Argv: argv})
		}
	})
	return out
}

// visitStructs calls visit with a pointer to every struct in v, which must be a pointer or addressable. Reflection ensures that no hook is
// missed.
func visitStructs(v reflect.Value, path string, visit func(path string, pointer any)) {
	switch v.Kind() {
	case reflect.Pointer:
		visitStructs(v.Elem(), path, visit)
	case reflect.Slice:
		for i := range v.Len() {
			visitStructs(v.Index(i), fmt.Sprintf("%s[%d]", path, i), visit)
		}
	case reflect.Struct:
		visit(path, v.Addr().Interface())
		for i := range v.NumField() {
			field := v.Type().Field(i)
			name, options, _ := strings.Cut(field.Tag.Get("yaml"), ",")
			switch {
			case !field.IsExported(), name == "-", !mayContainStruct(field.Type):
			case options == "inline":
				visitStructs(v.Field(i), path, visit)
			default:
				visitStructs(v.Field(i), strings.TrimPrefix(path+"."+cmp.Or(name, strings.ToLower(field.Name)), "."), visit)
			}
		}
	default:
	}
}

func mayContainStruct(t reflect.Type) bool {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct
}
