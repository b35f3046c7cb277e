"""Backups and restores, as a client makes them."""


def back_up(client, stream):
    sid = client.subscribe("backup")
    answer = client.change("STREAM.SNAPSHOT." + stream, deliver_subject="backup", chunk_size=4096)
    chunks = []
    while (message := client.next(sid)).body:
        chunks.append(message.body)
        if message.reply:
            client.publish(message.reply)
    assert message.status in ("", "204")
    return answer, chunks


def restore(client, backup, chunks):
    subject = client.change("STREAM.RESTORE.S", config=backup["config"], state=backup["state"])["deliver_subject"]
    for chunk in chunks:
        client.once(subject, chunk)
    return client.once(subject).json()
