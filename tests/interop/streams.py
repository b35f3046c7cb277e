#!/usr/bin/env python3
"""JetStream with real clients and beside nats-server; by the flags of tools/test."""
import pathlib
import sys

import pytest

HERE = pathlib.Path(__file__).parent
NAMES = {"--strict": "--nothing-missing"}  # pytest has a --strict of its own

sys.exit(pytest.main(["-q", *(str(HERE / f"test_{name}.py") for name in ("same_streams", "stream_clients")),
                      *(NAMES.get(word, word) for word in sys.argv[1:] if word != "--quick")]))
