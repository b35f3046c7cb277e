#!/usr/bin/env python3
"""Checks that relative Markdown links and their anchors exist, and that links lead from the README to every page.

  check_links.py [ROOT]
"""
import pathlib
import re
import sys

from check_citations import FOLDERS

FENCE = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)
CODE = re.compile(r"`[^`\n]*`")
LINK = re.compile(r"\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]*))?\)")


def prose(page):
    return FENCE.sub("", page.read_text(encoding="utf-8"))


def anchors(page):
    headings = re.findall(r"(?m)^#+ (.*)", prose(page))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def check(root):
    pages = [*root.glob("*.md"), *(page for folder in FOLDERS for page in (root / folder).rglob("*.md"))]
    targets = {page: [] for page in sorted(pages) if "node_modules" not in page.parts}
    for page, linked in targets.items():
        for path, anchor in LINK.findall(CODE.sub("", prose(page))):
            target = (page.parent / path).resolve() if path else page
            linked.append(target)
            if not target.exists():
                yield f"{page.relative_to(root)}: {path} does not exist"
            elif anchor and (target not in targets or anchor not in anchors(target)):
                yield f"{page.relative_to(root)}: {path}#{anchor} is not a heading"
    pending = [root / "README.md"]
    while pending:
        pending += targets.pop(pending.pop(), [])
    for page in targets:
        if page.is_relative_to(root / "docs"):
            yield f"{page.relative_to(root)}: cannot be reached from the README"


def main():
    root = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else pathlib.Path(__file__).resolve().parents[2]
    errors = list(check(root))
    print("\n".join(errors) or "All links lead somewhere.")
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
