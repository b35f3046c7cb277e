"""Headless Chromium drives each view of the console under load. MARTLET_SCREENSHOTS names a folder for pictures."""
import importlib.util
import json
import os
import re
import shutil
import time
import urllib.parse

import pytest

from harness import Client, free_port, wait_for
from leaf_nodes import Nodes, remote
from observed import HOSTILE, log_in, slow_consumer, start_cluster, steady_load
from replicated import accounts
from roaming_client import RoamingClient
from stuck_queues import add_idle_consumers, block_key, publish_many, terminate_without_a_target
from superclusters import Stage, url

VIEWS = ("overview", "cluster", "connections", "streams", "storage", "diagnoses", "hour")


class Browser:
    def __init__(self, driver):
        self.driver = driver

    def look(self, width, scheme):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia",
                                    {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def run(self, script):
        return self.driver.execute_script("return " + script)

    def open(self, view):
        self.driver.find_element("css selector", f'nav a[href="#{view}"]').click()
        wait_for(lambda: self.run("document.getElementById('view').dataset.name") == view, view)

    def follow(self, text):
        """In one script, because the page replaces its links as it refreshes."""
        link = f"[...document.querySelectorAll('main a')].find(one => one.textContent === {json.dumps(text)})"
        wait_for(lambda: self.run(f"(link => (link?.click(), link !== undefined))({link})"), f"the link {text}")

    def search(self, text):
        box = self.driver.find_element("id", "search")
        box.clear()
        box.send_keys(text)
        wait_for(lambda: self.run("new URLSearchParams(document.getElementById('view').dataset.key.slice(7))"
                                  ".get('search')") == text, f"the results for {text}")

    def check_looks(self, name):
        """Wide and narrow, light and dark: nothing sticks out, and no name has become markup."""
        for width, scheme in ((375, "light"), (1280, "dark"), (1280, "light")):
            self.look(width, scheme)
            assert self.run("document.documentElement.scrollWidth") <= width
            assert not self.run("document.querySelector('img, i')") and "SECRET" not in self.text()
            self.save(f"{name}-{scheme}-{width}")

    def text(self, selector="body"):
        return self.run(f"[...document.querySelectorAll({selector!r})].map(one => one.textContent).join('|')")

    def wait_for(self, *words, selector="body"):
        wait_for(lambda: all(word in self.text(selector) for word in words), lambda: f"{words}: {self.text(selector)}")

    def save(self, name):
        if folder := os.environ.get("MARTLET_SCREENSHOTS"):
            self.driver.save_screenshot(f"{folder}/{name}.png")


@pytest.fixture
def browser(request):
    programs = [shutil.which(name) for name in ("chromium", "chromedriver")]
    if not all(programs) or not importlib.util.find_spec("selenium"):
        (pytest.fail if request.config.option.nothing_missing else pytest.skip)(
            "needs Debian's chromium and chromium-driver, and tools/python")
    webdriver = importlib.import_module("selenium.webdriver")
    options = webdriver.ChromeOptions()
    options.binary_location = programs[0]
    for flag in ("headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "disable-quic", "no-first-run",
                 "disable-background-networking", "disable-component-update", "disable-sync", "no-proxy-server",
                 "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"):
        options.add_argument("--" + flag)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    driver = webdriver.Chrome(service=webdriver.chrome.service.Service(programs[1]), options=options)
    yield Browser(driver)
    driver.quit()


@pytest.fixture
def cluster(server_command):
    started = start_cluster(server_command, top="write_deadline: 10m\n" + accounts())
    yield started
    started.stop()


def test_each_view_under_load_with_a_slow_consumer_and_a_killed_member(browser, cluster):
    first, second, third = cluster.members
    cluster.app.add_stream("S")
    cluster.app.add_consumer("S", "<i&amp;late")
    cluster.lead_on("S", second)
    browser.look(1280, "light")
    with steady_load(cluster):
        browser.driver.get(f"http://127.0.0.1:{first.monitor_port}/console")
        browser.wait_for("Healthy", "n1", "cluster C")
        wait_for(lambda: browser.text(".tiles strong")[0] in "123456789", "a rate")
        wait_for(lambda: "p99 –" not in browser.text(".legend"), "a latency")
        browser.wait_for("Time for a sync of the disk", "(meta leader)")
        browser.open("cluster")
        browser.wait_for("n2", "n3", "Martlet 0.", "s|", selector="svg text")
        browser.wait_for("Yes. No stream would lose its quorum.")
        browser.open("streams")
        browser.wait_for("<i&amp;late", "APP", "n2", selector="td")
        wait_for(lambda: browser.text(".card:nth-child(2) td:nth-child(2)")[0] in "123456789", "a lag")
        with slow_consumer(first, "ticker") as slow:
            browser.open("diagnoses")
            browser.wait_for(f"Client {slow.info['client_id']} ", "prices.*", "The client is slow",
                             selector="[data-kind=slow_consumer]")
            with log_in(first, name=HOSTILE):
                browser.open("connections")
                browser.wait_for(HOSTILE, "checkout", selector="td")
            assert browser.text("tbody tr:first-child td:first-child") == str(slow.info["client_id"])
            third.kill()
            browser.open("cluster")
            browser.wait_for("n3", "missing", selector=".server.error")
            browser.wait_for("No.", "n3 is offline", "problems")
            browser.open("streams")
            browser.wait_for("n3 (offline)", selector="td")
            backgrounds = set()
            for width, scheme in ((1280, "light"), (1280, "dark"), (375, "light")):
                browser.look(width, scheme)
                for view in VIEWS:
                    browser.open(view)
                    assert browser.run("document.documentElement.scrollWidth") <= width
                    assert not browser.run("document.querySelector('img, i')") and "SECRET" not in browser.text()
                    browser.save(f"{view}-{scheme}-{width}")
                backgrounds.add(browser.run("getComputedStyle(document.body).backgroundColor"))
            assert len(backgrounds) == 2
    assert browser.driver.get_log("browser") == []
    assert browser.run("performance.getEntriesByType('resource').every(one => one.name.startsWith(location.origin))")
    first.kill()
    browser.wait_for("No answer", selector="#status")


def test_an_incident_from_before_the_page_was_opened(browser, server_command):
    cluster = start_cluster(server_command, top=accounts("jetstream: {max_file: 1MB}"))
    try:
        first, _, third = cluster.members
        cluster.app.add_stream("S")
        for _ in range(3):
            cluster.app.put("S.a", b"x" * 100_000)
        third.kill()
        # Nobody asks for /diagz meanwhile, so the server has found this by itself.
        time.sleep(17)
        third.start()
        wait_for(lambda: first.json("/varz")["remotes"] == 2, "the route")
        browser.look(1280, "light")
        browser.driver.get(f"http://127.0.0.1:{first.monitor_port}/console#hour")
        browser.wait_for("Healthy")
        browser.wait_for("Server n3 is a member of the JetStream cluster and is offline", selector="td")
        browser.wait_for("received", "files", selector=".legend")
        assert "still there" not in browser.text()
        browser.check_looks("incident-hour")
        browser.open("storage")
        browser.wait_for("(meta leader)", "APP", "KiB of 1 MiB", selector="td")
        browser.wait_for("KiB of 1 MiB", selector="td .warning")
        third.kill()
        browser.wait_for("offline", selector="td .error")
        browser.check_looks("incident-storage")
        browser.open("diagnoses")
        browser.wait_for("Server n3 is down or cut off", "no route to n3", "is offline",
                         selector="[data-kind=absent_server]")
        assert browser.text("#status") == "1 problem"
        assert browser.driver.get_log("browser") == []
    finally:
        cluster.stop()


def test_search_leads_to_the_pages_of_a_stream_a_consumer_and_a_connection(browser, cluster):
    first, second, _ = cluster.members
    stream, consumer = "<i&amp;S#?%2F+é", '<i&c="%#' + "w" * 200
    cluster.app.add_stream(stream, subjects=["s.*"], storage="memory")
    cluster.lead_on(stream, second)
    add_idle_consumers(cluster.app, stream, 210)
    cluster.app.add_consumer(stream, consumer, filter_subject="s.late", description=HOSTILE)
    publish_many(cluster.app, "s.a", 3)
    console = f"http://127.0.0.1:{first.monitor_port}/console"
    browser.driver.get(console + "#streams")
    browser.wait_for("Consumers: 200 of 211")
    assert consumer not in browser.text()
    browser.search('&c="%')
    browser.follow(consumer)
    browser.wait_for("Up to date", HOSTILE, "Leadern2")
    publish_many(cluster.app, "s.late", 7)
    browser.wait_for("No workers. No pull request is open", "lag 7")
    assert browser.run("location.hash") == "#consumer?" + urllib.parse.urlencode(
        {"acc": "APP", "stream": stream, "consumer": consumer})
    browser.driver.refresh()
    browser.wait_for("lag 7")
    heights = re.findall(r",([\d.]+)", browser.run("document.querySelector('.series').getAttribute('d')"))
    assert float(heights[0]) > float(heights[-1]), "the lag from before the reload is kept"
    browser.check_looks("consumer")
    browser.follow(stream)
    browser.wait_for("200 of 211", "greatest lag 10", "s.*")
    browser.check_looks("stream")
    with log_in(first, name=HOSTILE, subscribe=["<i>.*"]) as client:
        browser.search("<i")
        browser.wait_for("Not all matches fit", "Streams: 1", "Consumers: 200 of 211", "Connections of n1: 1")
        browser.check_looks("search")
        browser.follow(HOSTILE)
        browser.wait_for(f"Connection {client.info['client_id']}", "<i>.*", "backlog 0 B")
        browser.check_looks("connection")
    browser.wait_for("Closed")
    browser.wait_for(first.json(f"/connz?state=closed&cid={client.info['client_id']}")["connections"][0]["reason"])
    browser.driver.back()
    wait_for(lambda: browser.run("document.getElementById('search').value") == "<i", "the search again")
    for address, words in (("search?search=absent", "Nothing found"), ("stream?acc=APP&stream=%", "No server leads"),
                           ("connection?cid=99999", "no connection with"), ("consumer?acc", "Dropped messages")):
        browser.driver.get(f"{console}#{address}")
        browser.wait_for(words)
    assert browser.driver.get_log("browser") == []


def test_the_page_of_a_consumer_says_why_it_is_stuck(browser, server):
    one = server("-m", "-1", config='jetstream {store_dir: "{dir}"}\n' + accounts())
    app = RoamingClient([one])
    app.add_stream("S", 1, storage="memory")
    terminate_without_a_target(app, "S", "mail", 3, max_ack_pending=3)
    block_key(app, "S", "orders", 120)
    app.api("CONSUMER.PAUSE.S.mail", pause_until="2200-01-01T00:00:00Z")
    browser.driver.get(f"http://127.0.0.1:{one.monitor_port}/console#diagnoses")
    browser.wait_for("2 problems", "120 messages")
    browser.check_looks("stuck-diagnoses")
    browser.follow("Show the consumer")
    browser.wait_for("Dead letters fail.", "has stopped at max_ack_pending", "Paused.", "3 dying · limit 3", "dying 3")
    browser.check_looks("dying")
    browser.follow("S")
    browser.wait_for("orders|121|Key blocked|120|120|", "|mail|8|Dead letters fail|", selector="td")
    browser.follow("orders")
    browser.wait_for("Key blocked.", "held 120", "Held by the largest key120")
    browser.check_looks("held")
    assert browser.driver.get_log("browser") == []


def test_the_topology_has_hubs_above_and_leaf_nodes_below(browser, server_command):
    nodes = Nodes(server_command)
    try:
        hub = nodes.hub("top")
        middle = nodes.hub("middle", remotes=[remote(hub), remote(free_port())])
        nodes.leaf(middle, name=json.dumps("<i>edge")).wait_for_links()
        for number in range(7):
            nodes.leaf(middle, name=f"n{number}")
        middle.wait_for_links(9)
        browser.look(1280, "light")
        browser.driver.get(f"http://127.0.0.1:{middle.monitor_port}/console#cluster")
        browser.wait_for("top", "hub · $G", "<i>edge", "3 more", "no link", selector="svg text")
        browser.wait_for("<i>edge", "n6", "down", selector="td")
        height = browser.run("Object.fromEntries([...document.querySelectorAll('svg .name')]"
                             ".map(one => [one.textContent, Number(one.getAttribute('y'))]))")
        assert height["top"] < height["middle"] < height["<i>edge"] and not browser.run("document.querySelector('i')")
        browser.save("leaves")
        assert browser.driver.get_log("browser") == []
    finally:
        nodes.stop()


def test_the_topology_has_other_clusters_above(browser, request):
    with Stage(request) as stage:
        east = stage.supercluster("MM-M-M").servers[0]
        east.change(gateways={**east.gateways, json.dumps(HOSTILE.replace(" ", "/")): [url(free_port())]})
        browser.look(1280, "light")
        browser.driver.get(f"http://127.0.0.1:{east.monitor_port}/console#cluster")
        browser.wait_for("west", "north", "<img/src", selector=".server.cluster")
        browser.wait_for("<img/src", selector=".server.error")
        browser.wait_for("west1", "connected", HOSTILE.replace(" ", "/"), "down", selector="td")
        height = browser.run("Object.fromEntries([...document.querySelectorAll('svg .name')]"
                             ".map(one => [one.textContent, Number(one.getAttribute('y'))]))")
        assert height["west"] < height["east1"] < height["east2"] and not browser.run("document.querySelector('img')")
        browser.save("gateways")
        assert browser.driver.get_log("browser") == []


def test_mqtt_has_a_panel_only_with_its_port(browser, server):
    browser.look(375, "light")
    browser.driver.get(f"http://127.0.0.1:{server('-m', '-1').monitor_port}/console")
    browser.wait_for("Dropped messages")
    assert "MQTT" not in browser.text()
    port = free_port()
    one = server("-m", "-1", config=f'jetstream {{store_dir: "{{dir}}"}}\nmqtt {{listen: "127.0.0.1:{port}"}}')
    with Client(port, greet=False) as device:
        device.send(b"\x10\x15\0\4MQTT\4\2\0\0\0\x09<i>sensor")
        assert device.take(4) == b"\x20\2\0\0"
        device.send(b"\x30\3\0\1t" * 7)
        browser.driver.get(f"http://127.0.0.1:{one.monitor_port}/console")
        browser.wait_for("MQTT clients: 1")
        wait_for(lambda: re.search(r"Published, QoS 0\|[^|]*\|7\|", browser.text("td")), lambda: browser.text("td"))
        assert browser.run("document.documentElement.scrollWidth") <= 375
        browser.save("mqtt")
        browser.open("connections")
        browser.wait_for("|<i>sensor|mqtt 3.1.1|", selector="td")
    assert not browser.run("document.querySelector('i')") and browser.driver.get_log("browser") == []
