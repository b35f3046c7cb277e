"""check_links.py finds each kind of broken link, and nothing else."""
import pytest

from check_links import check

PAGE = "docs/page" + ".md"  # in two parts, so that it is not taken for a citation


@pytest.mark.parametrize(("readme", "error"), [
    (f"[a]({PAGE}#2-the-max_file-key) [b](docs) [c](https://example.com/x) `[d](gone)`", None),
    (f"[a]({PAGE}) ![chart](gone.svg)", "gone.svg does not exist"),
    (f"[a]({PAGE}#comment)", "#comment is not a heading"),
    (f"[a]({PAGE}) [b](#gone)", "#gone is not a heading"),
    (f"```\n[a]({PAGE})\n```", "cannot be reached"),
])
def test_links(readme, error, tmp_path):
    (tmp_path / "docs").mkdir()
    (tmp_path / PAGE).write_text("## 2. The `max_file` key\n```\n# comment\n```\n")
    (tmp_path / "README.md").write_text(readme)
    assert [error in found for found in check(tmp_path)] == ([True] if error else [])
