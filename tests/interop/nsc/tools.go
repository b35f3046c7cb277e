//go:build tools

// Pins nsc, which makes the credentials of test_real_credentials.py; see go.mod.
package tools

import _ "github.com/nats-io/nsc/v2"
