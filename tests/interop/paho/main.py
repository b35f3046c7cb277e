"""One connection of Paho for Python. mqtt_clients.py describes the argument and the output."""
import json
import sys

from paho.mqtt import client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

job = json.loads(sys.argv[1])
is_v5 = job["version"] == 5
unconfirmed = len(job["publish"])


def tell(event, **fields):
    print(json.dumps({"event": event, **fields}), flush=True)


def properties_of(message):
    properties = Properties(PacketTypes.PUBLISH)
    if message["user"]:
        properties.UserProperty = [tuple(pair) for pair in message["user"]]
    if message["content_type"]:
        properties.ContentType = message["content_type"]
    if message["response_topic"]:
        properties.ResponseTopic = message["response_topic"]
    if message["correlation"]:
        properties.CorrelationData = message["correlation"].encode()
    return properties


def on_connect(client, _data, _flags, reason, _properties):
    if reason.is_failure:
        sys.exit(f"refused: {reason}")
    if job["filter"]:
        client.subscribe(job["filter"], job["qos"])
    for message in job["publish"]:
        client.publish(message["topic"], message["payload"], message["qos"], message["retain"],
                       properties_of(message) if is_v5 else None)


def on_publish(client, _data, _id, reason, _properties):
    global unconfirmed
    if reason.is_failure:
        sys.exit(f"not published: {reason}")
    unconfirmed -= 1
    if not unconfirmed:
        client.disconnect()


def on_message(_client, _data, message):
    properties = vars(message.properties) if is_v5 else {}
    tell("message", topic=message.topic, payload=message.payload.decode(), qos=message.qos, retain=message.retain,
         user=properties.get("UserProperty", []), content_type=properties.get("ContentType", ""),
         response_topic=properties.get("ResponseTopic", ""),
         correlation=properties.get("CorrelationData", b"").decode())


client = paho.Client(paho.CallbackAPIVersion.VERSION2, job["id"], None if is_v5 else not job["persistent"],
                     protocol=paho.MQTTv5 if is_v5 else paho.MQTTv311, reconnect_on_failure=False)
client.on_connect, client.on_publish, client.on_message = on_connect, on_publish, on_message
client.on_subscribe = lambda _client, _data, _id, reasons, _properties: tell("subscribed", qos=reasons[0].value)
if will := job["will"]:
    client.will_set(will["topic"], will["payload"], will["qos"], will["retain"])
session = {}
if is_v5 and job["persistent"]:
    session = {"clean_start": False, "properties": Properties(PacketTypes.CONNECT)}
    session["properties"].SessionExpiryInterval = 3600
client.connect("127.0.0.1", job["port"], **session)
client.loop_forever()
sys.exit(unconfirmed)
