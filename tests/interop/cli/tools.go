//go:build tools

// Pins the `nats` command line that the scenarios drive; see go.mod.
package tools

import _ "github.com/nats-io/natscli/nats"
