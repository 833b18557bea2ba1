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

// explain wraps a request's error in the matching error type. ctx is the caller's context: its expiry does not make the cluster
// Unreachable.
func (c *connection) explain(ctx context.Context, attempt string, err error) error {
	var explained interface{ explained() }
	switch {
	case err == nil || errors.As(err, &explained):
		return err
	case refusesCredentials(err):
		return &Forbidden{Cluster: c.name, Attempt: attempt, Err: err}
	case statusCode(err) == 0 && givenUp(ctx):
		return c.gaveUp(ctx, attempt, err)
	case givesNoAnswer(err):
		return &Unreachable{Cluster: c.name, Attempt: attempt, Err: nameMissingIssuer(err)}
	default:
		return failed{c.name, attempt, err}
	}
}

// nameMissingIssuer names the missing issuer if the API server's certificate chain does not lead to a trusted CA.
func nameMissingIssuer(err error) error {
	refused, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok || !errors.As(err, new(x509.UnknownAuthorityError)) {
		return err
	}
	issuer, missing := regions.MissingIssuer(refused.UnverifiedCertificates, nil)
	if !missing {
		return err
	}
	return fmt.Errorf("%w: the certificate of issuer %s is missing. Add that certificate to certificate-authority in the kubeconfig. If "+
		"the issuer is an intermediate CA, you can instead configure the server to send it", err, issuer)
}

// explainRead also treats a 500 as Unreachable, because the API server returns it when etcd has no leader. For a write, a 500 can be a
// rejection by a webhook or the schema.
func (c *connection) explainRead(ctx context.Context, attempt string, err error) error {
	if statusCode(err) == http.StatusInternalServerError && !strings.Contains(err.Error(), "webhook") {
		return &Unreachable{Cluster: c.name, Attempt: attempt, Err: err}
	}
	return c.explain(ctx, attempt, err)
}

// givenUp reports whether ctx is cancelled or past its deadline. A dialer has its own timer for that deadline, which can fire just before
// the context's.
func givenUp(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && time.Until(deadline) <= 0
}

// gaveUp returns the error for a request that the caller's context aborted, including the deadline.
func (c *connection) gaveUp(ctx context.Context, attempt string, err error) error {
	<-ctx.Done() // returns promptly; see isContextExpired
	deadline, limited := ctx.Deadline()
	if !limited || errors.Is(ctx.Err(), context.Canceled) {
		return failed{c.name, attempt, err}
	}
	for _, why := range []error{context.Cause(ctx), context.DeadlineExceeded} {
		if why != nil && !errors.Is(err, why) {
			err = fmt.Errorf("%w (%w)", err, why)
		}
	}
	return failed{c.name, attempt + ": timed out at " + deadline.UTC().Format(time.RFC3339), err}
}

func (e *Unreachable) explained() {}
func (e *Forbidden) explained()   {}

// refusesCredentials recognises a 401, an RBAC denial, and the untyped errors of client-go's credential plugins
// (plugin/pkg/client/auth/exec).
func refusesCredentials(err error) bool {
	return apierrors.IsUnauthorized(err) || lacksRight(err) ||
		strings.Contains(err.Error(), "getting credentials:")
}

// lacksRight distinguishes a missing permission from an admission plugin's 403 by the authorizer's message: User "x" cannot patch
// resource "y", or cannot get path "/z" (apiserver, endpoints/handlers/responsewriters/errors.go).
func lacksRight(err error) bool {
	text := err.Error()
	if strings.Contains(text, " denied request") || strings.Contains(text, " denied the request") {
		return false // an admission policy or webhook, whose own message may contain the same words
	}
	return apierrors.IsForbidden(err) && strings.Contains(text, " cannot ") &&
		(strings.Contains(text, " resource ") || strings.Contains(text, " path "))
}

// givesNoAnswer reports whether the connection failed or the API server cannot serve requests.
func givesNoAnswer(err error) bool {
	if code := statusCode(err); code != 0 {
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

// transient reports whether retrying an idempotent request may succeed.
func transient(err error) bool {
	if err == nil {
		return false
	}
	var lost *Unreachable
	return errors.As(err, &lost) || statusCode(err) >= http.StatusInternalServerError && !refused(err)
}

// statusCode returns the status code of an API error, or 0 if the server did not respond.
func statusCode(err error) int {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return 0
	}
	return int(status.Status().Code)
}

// gather merges the errors of many requests to one cluster. The first Unreachable replaces all other errors. Errors that differ only in
// the operation, such as repeated 401s, are reported once.
func gather(errs []error) error {
	all := multierror.Append(nil, errs...) // flattens, drops nil
	told := map[string]bool{}
	var distinct []error
	for _, err := range all.Errors {
		if _, lost := errors.AsType[*Unreachable](err); lost {
			return err
		}
		if text := cause(err); !told[text] {
			told[text] = true
			distinct = append(distinct, err)
		}
	}
	if len(distinct) == 1 {
		return distinct[0]
	}
	return (&multierror.Error{Errors: distinct, ErrorFormat: regions.FormatErrors}).ErrorOrNil()
}

// cause returns an error's message without the operation of a Forbidden and without the request URL.
func cause(err error) string {
	if refused, ok := errors.AsType[*Forbidden](err); ok {
		err = refused.Err
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	return err.Error()
}
