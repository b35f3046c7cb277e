// `Streams URL`: uses JetStream and prints what it sees, for ../test_stream_clients.py.

import io.nats.client.*;
import io.nats.client.api.*;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;

public class Streams {
  static final Duration WAIT = Duration.ofSeconds(30);

  public static void main(String[] args) throws Exception {
    // Requests to JetStream take their timeout from the connection's.
    try (Connection nc = Nats.connect(Options.builder().server(args[0]).connectionTimeout(WAIT).build())) {
      useStream(nc);
      subscribeTwoWorkers(nc);
      useBuckets(nc);
    }
  }

  static long publish(Connection nc, String body) throws Exception {
    PublishOptions options = PublishOptions.builder().messageId(body).build();
    return nc.jetStream().publish("s.a", body.getBytes(), options).getSeqno();
  }

  static void useStream(Connection nc) throws Exception {
    nc.jetStreamManagement().addStream(StreamConfiguration.builder().name("S").subjects("s.>").build());
    System.out.println("published " + publish(nc, "m1") + " " + publish(nc, "m2") + " " + publish(nc, "m3"));
    System.out.println("duplicate " + publish(nc, "m2"));

    StreamContext stream = nc.getStreamContext("S");
    ConsumerContext consumer = stream.createOrUpdateConsumer(ConsumerConfiguration.builder().durable("c").build());
    System.out.print("pulled");
    try (FetchConsumer batch = consumer.fetchMessages(3)) {
      for (Message message; (message = batch.nextMessage()) != null; ) {
        System.out.print(" " + new String(message.getData()));
        message.ackSync(WAIT);
      }
    }
    System.out.println("\nfloor " + consumer.getConsumerInfo().getAckFloor().getStreamSequence());

    OrderedConsumerContext ordered = stream.createOrderedConsumer(new OrderedConsumerConfiguration());
    System.out.print("ordered");
    for (int i = 0; i < 3; i++) System.out.print(" " + new String(ordered.next(WAIT).getData()));
    System.out.println();
  }

  // The second call throws if the server shows metadata that the options lack.
  static void subscribeTwoWorkers(Connection nc) throws Exception {
    ConsumerConfiguration config =
        ConsumerConfiguration.builder().durable("keyed").metadata(Map.of("martlet.order_by", "subject")).build();
    for (int i = 0; i < 2; i++) {
      nc.jetStream().subscribe("s.a", PullSubscribeOptions.builder().configuration(config).build());
    }
  }

  static void useBuckets(Connection nc) throws Exception {
    nc.keyValueManagement().create(KeyValueConfiguration.builder().name("K").maxHistoryPerKey(5).build());
    KeyValue kv = nc.keyValue("K");
    kv.update("k", "two", kv.put("k", "one"));
    KeyValueEntry entry = kv.get("k");
    System.out.println("value " + entry.getValueAsString() + " " + entry.getRevision());
    try {
      kv.update("k", "three", 1);
    } catch (JetStreamApiException error) {
      System.out.println("stale " + (error.getApiErrorCode() == 10071 ? "refused" : error));
    }
    System.out.print("history");
    for (KeyValueEntry old : kv.history("k")) System.out.print(" " + old.getValueAsString());
    System.out.println();

    nc.objectStoreManagement().create(ObjectStoreConfiguration.builder("O").build());
    ObjectStore store = nc.objectStore("O");
    byte[] data = "abc".repeat(100000).getBytes();
    store.put("o", data);
    ByteArrayOutputStream read = new ByteArrayOutputStream();
    ObjectInfo info = store.get("o", read);
    if (Arrays.equals(read.toByteArray(), data)) {
      System.out.println("object " + info.getSize() + " " + info.getChunks() + " intact");
    }
  }
}
