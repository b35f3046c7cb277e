"""A stream S of a dozen blocks, and what it should hold."""
import json
import pathlib

from harness import wait_for
from store_client import StoreClient

CONFIG = 'jetstream { store_dir: "{dir}" }'


def body_of(sequence):
    return f"{sequence:4000}"


class OldBlocks:
    def __init__(self, server):
        self.server, self.subjects, self.last = server, {}, 0
        with StoreClient(server.port) as client:
            client.add_stream("S", allow_direct=True)
        self.add(12_000)

    def add(self, count):
        with StoreClient(self.server.port) as client:
            for sequence in range(self.last + 1, self.last + count + 1):
                self.subjects[sequence] = "S.rare" if sequence % 499 == 0 else f"S.{sequence % 3}"
                client.publish(self.subjects[sequence], body_of(sequence), reply="")
                if sequence % 500 == 0:
                    client.count("S")
            assert client.count("S") == len(self.subjects)
        self.last += count

    def await_manifest(self):
        wait_for(lambda: list(pathlib.Path(self.server.dir).glob("martlet/streams/*/*.manifest.sum")), "a manifest")

    def delete(self, sequence, erase):
        with StoreClient(self.server.port) as client:
            client.api("STREAM.MSG.DELETE.S", seq=sequence, no_erase=not erase)
        del self.subjects[sequence]

    def purge(self, subject, below):
        with StoreClient(self.server.port) as client:
            client.api("STREAM.PURGE.S", filter=subject, seq=below)
        self.subjects = {at: own for at, own in self.subjects.items() if own != subject or at >= below}

    def check(self):
        with StoreClient(self.server.port) as client:
            state = client.api("STREAM.INFO.S", deleted_details=True)["state"]
            assert set(range(state["first_seq"], self.last + 1)) - set(state.get("deleted", [])) == set(self.subjects)
            assert state["bytes"] == sum(4030 + len(subject) for subject in self.subjects.values())
            for start in range(1, 11_000, 777):
                for subject in ("S.1", "S.rare"):
                    wanted = [at for at, own in self.subjects.items() if at >= start and own == subject]
                    found = client.request("$JS.API.DIRECT.GET.S",
                                           json.dumps({"seq": start, "next_by_subj": subject, "batch": 1}))
                    assert found.body == body_of(wanted[0])
                    assert f"Nats-Num-Pending: {len(wanted) - 1}\r\n" in client.receive().headers
