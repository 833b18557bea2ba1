// Package e2e tests the quorate binary end to end in the sandbox, which has real API servers and controllers, and simulated nodes and
// databases. Start with TestLifecycle in lifecycle_test.go, and with testDeployment in deployment_helpers_test.go.
//
// The tests run only if QUORATE_SANDBOX is the path of the sandbox binary, which `make test` sets.
package e2e
