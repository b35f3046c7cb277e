// `echo.cjs URL CA`: answers requests to echo.node with their body, and never reconnects.
const { connect } = require("@nats-io/transport-node");

connect({ servers: process.argv[2], tls: { caFile: process.argv[3] }, reconnect: false }).then((nc) =>
  nc.subscribe("echo.node", { callback: (_, message) => message.respond(message.data) }));
