// Package seeded checks that quorate's tests catch deliberately injected bugs (mutation testing). Start with bugs.yaml, which lists them.
package seeded
