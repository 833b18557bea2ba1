package kube

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	multierror "github.com/hashicorp/go-multierror"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"quorate.dev/quorate/regions"
)

// classifyError wraps a request's error in the matching error type. ctx is the caller's context: its expiry does not make the cluster
// Unreachable.
func (c *connection) classifyError(ctx context.Context, operation string, err error) error {
	switch {
	case err == nil || errors.As(err, new(*Unreachable)) || errors.As(err, new(*Forbidden)):
		return err
	case isAuthFailure(err):
		return &Forbidden{Cluster: c.name, Attempt: operation, Err: err}
	case httpStatusCode(err) == 0 && isContextExpired(ctx):
		return c.contextExpiredError(ctx, operation, err)
	case isServerUnavailable(err):
		return &Unreachable{Cluster: c.name, Attempt: operation, Err: withMissingIssuerHint(err)}
	default:
		return requestError{c.name, operation, err}
	}
}

// withMissingIssuerHint names the missing issuer if the API server's certificate chain does not lead to a trusted CA.
func withMissingIssuerHint(err error) error {
	verifyErr, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok || !errors.As(err, new(x509.UnknownAuthorityError)) {
		return err
	}
	issuer, missing := regions.FindMissingIssuer(verifyErr.UnverifiedCertificates, nil)
	if !missing {
		return err
	}
	return fmt.Errorf("%w: the certificate of issuer %s is missing. Add that certificate to certificate-authority in the kubeconfig. If "+
		"the issuer is an intermediate CA, you can instead configure the server to send it", err, issuer)
}

// classifyReadError also treats a 500 as Unreachable, because the API server returns it when etcd has no leader. For a write, a 500 can
// be a rejection by a webhook or the schema.
func (c *connection) classifyReadError(ctx context.Context, operation string, err error) error {
	if httpStatusCode(err) == http.StatusInternalServerError && !strings.Contains(err.Error(), "webhook") {
		return &Unreachable{Cluster: c.name, Attempt: operation, Err: err}
	}
	return c.classifyError(ctx, operation, err)
}

// isContextExpired reports whether ctx is cancelled or past its deadline. A dialer has its own timer for that deadline, which can fire
// just before the context's.
func isContextExpired(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && time.Until(deadline) <= 0
}

// contextExpiredError returns the error for a request that the caller's context aborted, including the deadline.
func (c *connection) contextExpiredError(ctx context.Context, operation string, err error) error {
	<-ctx.Done() // returns promptly; see isContextExpired
	deadline, limited := ctx.Deadline()
	if !limited || errors.Is(ctx.Err(), context.Canceled) {
		return requestError{c.name, operation, err}
	}
	for _, reason := range []error{context.Cause(ctx), context.DeadlineExceeded} {
		if reason != nil && !errors.Is(err, reason) {
			err = fmt.Errorf("%w (%w)", err, reason)
		}
	}
	return requestError{c.name, operation + ": timed out at " + deadline.UTC().Format(time.RFC3339), err}
}

// isAuthFailure recognises a 401, an RBAC denial, and the untyped errors of client-go's credential plugins
// (plugin/pkg/client/auth/exec).
func isAuthFailure(err error) bool {
	return apierrors.IsUnauthorized(err) || isRBACDenial(err) ||
		strings.Contains(err.Error(), "getting credentials:")
}

// isRBACDenial distinguishes a missing permission from an admission plugin's 403 by the authorizer's message: User "x" cannot patch
// resource "y", or cannot get path "/z" (apiserver, endpoints/handlers/responsewriters/errors.go).
func isRBACDenial(err error) bool {
	text := err.Error()
	if strings.Contains(text, " denied request") || strings.Contains(text, " denied the request") {
		return false // an admission policy or webhook, whose own message may contain the same words
	}
	return apierrors.IsForbidden(err) && strings.Contains(text, " cannot ") &&
		(strings.Contains(text, " resource ") || strings.Contains(text, " path "))
}

// isServerUnavailable reports whether the connection failed or the API server cannot serve requests.
func isServerUnavailable(err error) bool {
	if code := httpStatusCode(err); code != 0 {
		return code == http.StatusBadGateway || code == http.StatusServiceUnavailable ||
			code == http.StatusGatewayTimeout || code == http.StatusTooManyRequests ||
			apierrors.IsServerTimeout(err)
	}
	var network net.Error
	var request *url.Error
	var certificate *tls.CertificateVerificationError
	var handshake tls.RecordHeaderError
	return errors.As(err, &network) || errors.As(err, &request) ||
		errors.As(err, &certificate) || errors.As(err, &handshake) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.ErrUnexpectedEOF) ||
		utilnet.IsConnectionReset(err) || utilnet.IsConnectionRefused(err) || utilnet.IsHTTP2ConnectionLost(err)
}

// isTransientError reports whether retrying an idempotent request may succeed.
func isTransientError(err error) bool {
	if err == nil {
		return false
	}
	var unreachable *Unreachable
	return errors.As(err, &unreachable) || httpStatusCode(err) >= http.StatusInternalServerError && !isObjectRejected(err)
}

// httpStatusCode returns the status code of an API error, or 0 if the server did not respond.
func httpStatusCode(err error) int {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return 0
	}
	return int(status.Status().Code)
}

// combineErrors merges the errors of many requests to one cluster. The first Unreachable replaces all other errors. Errors that differ
// only in the operation, such as repeated 401s, are reported once.
func combineErrors(errs []error) error {
	all := multierror.Append(nil, errs...) // flattens, drops nil
	reported := map[string]bool{}
	var distinct []error
	for _, err := range all.Errors {
		if _, unreachable := errors.AsType[*Unreachable](err); unreachable {
			return err
		}
		if text := errorDedupKey(err); !reported[text] {
			reported[text] = true
			distinct = append(distinct, err)
		}
	}
	if len(distinct) == 1 {
		return distinct[0]
	}
	return (&multierror.Error{Errors: distinct, ErrorFormat: regions.FormatErrors}).ErrorOrNil()
}

// errorDedupKey returns an error's message without the operation of a Forbidden and without the request URL.
func errorDedupKey(err error) string {
	if forbidden, ok := errors.AsType[*Forbidden](err); ok {
		err = forbidden.Err
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	return err.Error()
}
