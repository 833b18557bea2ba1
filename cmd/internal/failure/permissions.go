package failure

import (
	"errors"
	"regexp"
	"slices"

	"github.com/hashicorp/go-multierror"
)

// rbacDenialPattern matches the authorizer's message (apiserver, endpoints/handlers/responsewriters/errors.go).
var rbacDenialPattern = regexp.MustCompile(`is forbidden: User .* cannot [a-z]+ resource `)

// IsPermissionDenied reports whether a request failed only because RBAC forbids it, so that a check has no result. It matches the text,
// because a rejected exec or port-forward has no error type. A list of errors must consist of such denials.
func IsPermissionDenied(err error) bool {
	if list, ok := errors.AsType[*multierror.Error](err); ok {
		return !slices.ContainsFunc(list.Errors, func(e error) bool { return !IsPermissionDenied(e) })
	}
	return err != nil && MentionsPermissionDenial(err.Error())
}

// MentionsPermissionDenial reports whether an error message contains an RBAC denial.
func MentionsPermissionDenial(message string) bool { return rbacDenialPattern.MatchString(message) }
