//! `streams URL`: uses JetStream and prints what it sees, for ../test_stream_clients.py.

use std::str::from_utf8;
use std::time::Duration;

use async_nats::jetstream::{self, consumer::pull, kv, object_store, stream, Context};
use async_nats::{ConnectOptions, Error, HeaderMap};
use futures_util::{StreamExt, TryStreamExt};
use tokio::io::AsyncReadExt;

const WAIT: Duration = Duration::from_secs(30);

pub async fn run(url: &str) -> Result<(), Error> {
    let options = ConnectOptions::new().connection_timeout(WAIT).request_timeout(Some(WAIT));
    let mut js = jetstream::new(options.connect(url).await?);
    js.set_timeout(WAIT);
    use_stream(&js).await?;
    use_buckets(&js).await
}

async fn publish(js: &Context, body: &'static str) -> Result<u64, Error> {
    let mut headers = HeaderMap::new();
    headers.insert("Nats-Msg-Id", body);
    Ok(js.publish_with_headers("s.a", headers, body.into()).await?.await?.sequence)
}

async fn use_stream(js: &Context) -> Result<(), Error> {
    let config = stream::Config { name: "S".into(), subjects: vec!["s.>".into()], ..Default::default() };
    let stream = js.create_stream(config).await?;
    println!("published {} {} {}", publish(js, "m1").await?, publish(js, "m2").await?, publish(js, "m3").await?);
    println!("duplicate {}", publish(js, "m2").await?);

    let config = pull::Config { durable_name: Some("c".into()), ..Default::default() };
    let mut consumer = stream.create_consumer(config).await?;
    let mut batch = consumer.fetch().max_messages(3).messages().await?;
    print!("pulled");
    while let Some(message) = batch.try_next().await? {
        print!(" {}", from_utf8(&message.payload)?);
        message.double_ack().await?;
    }
    println!("\nfloor {}", consumer.info().await?.ack_floor.stream_sequence);

    let mut ordered = stream.create_consumer(pull::OrderedConfig::default()).await?.messages().await?.take(3);
    print!("ordered");
    while let Some(message) = ordered.try_next().await? {
        print!(" {}", from_utf8(&message.payload)?);
    }
    println!();
    Ok(())
}

async fn use_buckets(js: &Context) -> Result<(), Error> {
    let bucket = js.create_key_value(kv::Config { bucket: "K".into(), history: 5, ..Default::default() }).await?;
    bucket.update("k", "two".into(), bucket.put("k", "one".into()).await?).await?;
    let entry = bucket.entry("k").await?.ok_or("no entry")?;
    println!("value {} {}", from_utf8(&entry.value)?, entry.revision);
    let stale = bucket.update("k", "three".into(), 1).await;
    if stale.is_err_and(|error| error.kind() == kv::UpdateErrorKind::WrongLastRevision) {
        println!("stale refused");
    }
    let mut history = bucket.history("k").await?;
    print!("history");
    while let Some(old) = history.try_next().await? {
        print!(" {}", from_utf8(&old.value)?);
    }
    println!();

    let store = js.create_object_store(object_store::Config { bucket: "O".into(), ..Default::default() }).await?;
    let data = b"abc".repeat(100_000);
    let info = store.put("o", &mut data.as_slice()).await?;
    let mut read = Vec::new();
    store.get("o").await?.read_to_end(&mut read).await?;
    if read == data {
        println!("object {} {} intact", info.size, info.chunks);
    }
    Ok(())
}
