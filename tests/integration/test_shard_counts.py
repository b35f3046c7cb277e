"""Bounds on what a message costs with many shards, counted in lockstep; see bench/shards/README.md."""
import functools
import os
import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "bench" / "shards"))
import shard_counts


@functools.cache
def per_message(shards, mix_per_shard, batch):
    """The run also checks that each message has arrived once and in order."""
    load = shard_counts.Load(mix_per_shard, subjects=2000, batch=batch, warm_up=1024, messages=1024)
    return shard_counts.count(pathlib.Path(os.environ["LOCKSTEP"]), shards, load).per_message


@pytest.mark.parametrize(("shards", "instructions", "records", "shared_writes"),
                         [(2, 1.2, 1.0, 9), (8, 1.4, 2.2, 19), (64, 1.5, 2.5, 22)])
def test_the_same_load_for_each_shard(shards, instructions, records, shared_writes):
    one, many = per_message(1, True, 256), per_message(shards, True, 256)
    assert one["records"] == one["shared_writes"] == 0
    assert one["instructions"] < many["instructions"] <= instructions * one["instructions"]
    assert many["index_walks"] <= 1.15 * one["index_walks"]
    assert many["sends"] <= 1.05 * one["sends"]
    assert many["copies"] <= 2 * one["copies"]
    assert 0 < many["records"] <= records
    assert 0 < many["shared_writes"] <= shared_writes
    assert many["wake_ups"] <= 0.01


@pytest.mark.parametrize(("shards", "instructions"), [(8, 1.55), (32, 1.95), (64, 2.05)])
def test_a_light_load_on_many_shards(shards, instructions):
    """Nearly each record wakes a shard, so this bounds what a turn costs."""
    one, many = per_message(1, False, 8), per_message(shards, False, 8)
    assert many["instructions"] <= instructions * one["instructions"]
    assert many["index_walks"] <= 1.15 * one["index_walks"]
    assert 0 < many["wake_ups"] <= many["records"] <= 2.5
    assert many["shared_writes"] <= 36
