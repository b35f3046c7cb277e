"""Martlet fails no conformance test but the listed ones. MARTLET_MQTT_SUITES names the folder with both clones."""
import argparse
import os
import pathlib

import pytest

from mqtt_conformance import FAILED, run_byte_cases, run_paho_tests
from server_process import STRICT

DIFFERENCES = pathlib.Path(__file__).with_name("mqtt_differences.txt").read_text().splitlines()


@pytest.mark.parametrize(("clone", "run"), [("mosquitto", run_byte_cases), ("paho.mqtt.testing", run_paho_tests)])
def test_only_the_known_cases_fail(server_command, clone, run):
    folder = os.environ.get("MARTLET_MQTT_SUITES")
    if not folder:
        (pytest.fail if STRICT else pytest.skip)(f"needs MARTLET_MQTT_SUITES, a folder with a clone of {clone}")
    results = list(run(argparse.Namespace(copy=pathlib.Path(folder, clone), server=server_command, only="")))
    assert results, f"no tests in {folder}/{clone}"
    new = [f"{name}: {remark}" for _, name, verdict, remark in results if verdict == FAILED and name not in DIFFERENCES]
    assert not new, "\n".join(new)
