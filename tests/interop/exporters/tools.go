//go:build tools

// Pins the two programs that turn nats-server's monitoring into Prometheus metrics; see go.mod.
package tools

import (
	_ "github.com/nats-io/nats-surveyor"
	_ "github.com/nats-io/prometheus-nats-exporter"
)
