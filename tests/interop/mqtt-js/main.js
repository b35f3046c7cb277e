// One connection of MQTT.js. mqtt_clients.py describes the argument and the output.
import mqtt from "mqtt";

const job = JSON.parse(process.argv[2]);
const isV5 = job.version === 5;
const tell = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

function propertiesOf(message) {
  const properties = {};
  for (const [name, value] of message.user) ((properties.userProperties ??= {})[name] ??= []).push(value);
  if (message.content_type) properties.contentType = message.content_type;
  if (message.response_topic) properties.responseTopic = message.response_topic;
  if (message.correlation) properties.correlationData = Buffer.from(message.correlation);
  return properties;
}

const client = mqtt.connect(job.websocket ? `ws://127.0.0.1:${job.port}/mqtt` : `mqtt://127.0.0.1:${job.port}`, {
  protocolVersion: job.version,
  clientId: job.id,
  clean: !job.persistent,
  reconnectPeriod: 0,
  ...(job.will && { will: job.will }),
  ...(isV5 && job.persistent && { properties: { sessionExpiryInterval: 3600 } }),
});

client.on("message", (topic, payload, { qos, retain, properties = {} }) =>
  tell("message", {
    topic,
    payload: payload.toString(),
    qos,
    retain,
    user: Object.entries(properties.userProperties ?? {}).flatMap(([name, values]) =>
      [values].flat().map((value) => [name, value])),
    content_type: properties.contentType ?? "",
    response_topic: properties.responseTopic ?? "",
    correlation: properties.correlationData?.toString() ?? "",
  }));

client.on("connect", async () => {
  if (job.filter) {
    const [granted] = await client.subscribeAsync(job.filter, { qos: job.qos });
    tell("subscribed", { qos: granted.qos });
    return;
  }
  await Promise.all(job.publish.map((message) =>
    client.publishAsync(message.topic, message.payload, {
      qos: message.qos,
      retain: message.retain,
      ...(isV5 && { properties: propertiesOf(message) }),
    })));
  await client.endAsync();
  process.exitCode = 0;
});

// Node also ends when the server closes the connection.
process.exitCode = 1;
