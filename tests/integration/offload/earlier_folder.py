"""The saved stores of release 0.3.0, whose stream OLD has a folder with a claim and no manifest."""
import base64
import hashlib
import json
import re
import subprocess

import offloaded as o
from harness import wait_for
from roaming_client import RoamingClient
from save_store import SAVED, config_for


class EarlierFolder:
    """Unpacks one into `root`. Its files are then a copy of the store that has written the claim."""

    def __init__(self, root, ending="stopped"):
        root.mkdir()
        subprocess.run(["tar", "-xmf", SAVED / f"02657c40-offloaded-{ending}.tar.xz", "-C", root], check=True)
        saved = json.loads((root / "expected.json").read_text())["contents"]["a"]["OLD"]["messages"]
        self.digests = {one["seq"]: one["data"] for one in saved}
        self.root, self.bucket = root, root / "bucket"
        self.path, = self.bucket.iterdir()
        self.config = config_for("a", root, o.block_for(self.bucket))
        self.app = RoamingClient([], user="a")

    def status(self):
        return self.app.try_api("STREAM.INFO.OLD").get("martlet_offload", {})

    def claims(self):
        return sorted(path.name for path in self.path.glob("claim-*"))

    def files(self):
        """Without the one by which a reader protects the others."""
        return {name: data for name, data in o.files(self.bucket).items() if not name.endswith("claim-manifest")}

    def wait_for_error(self, text):
        wait_for(lambda: text in self.status().get("error", ""), lambda: f"{text!r} in {self.status()}")

    def wait_until_converted(self):
        wait_for(lambda: self.claims() == ["claim-manifest"], lambda: f"a conversion: {self.status()}")

    def confirm(self, martlet, server):
        words = re.findall("run 'martlet ([^']+)'", self.status()["error"])[0].replace("FILE", server.config_path)
        assert o.run(martlet, server, *words.split()).returncode == 0
        self.wait_until_converted()

    def check_messages(self):
        found = {}
        for at in range(1, max(self.digests) + 1):
            if message := self.app.try_api("STREAM.MSG.GET.OLD", seq=at).get("message"):
                found[at] = hashlib.sha256(message["data"].encode()).hexdigest()
        assert found == self.digests

    def add_messages(self):
        for at, body in self.app.fill("OLD", 30, o.BODY_BYTES).items():
            self.digests[at] = hashlib.sha256(base64.b64encode(body)).hexdigest()

    def check_upload(self):
        """Adds messages, and waits until the manifest has them."""
        self.add_messages()
        wait_for(lambda: json.loads((self.path / "manifest").read_text())["last_seq"] == max(self.digests), self.status)
        self.check_messages()

    def check_purge(self):
        """Removes the messages of release 0.3.0, and waits until their object has gone."""
        self.app.change("STREAM.PURGE.OLD", seq=27)
        self.digests = {at: digest for at, digest in self.digests.items() if at >= 27}
        wait_for(lambda: not any(self.path.glob("data-1-*")), self.status)
        self.check_messages()
