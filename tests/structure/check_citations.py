#!/usr/bin/env python3
"""Whether every document and section that the sources, tests, tools and documents cite exists.

  check_citations.py [ROOT]

A citation names a document by its path from the top of the repository, or from the folder of the citing file, and
may go on with sections: `docs/internals/spec/route-protocol.md section 5.3`, `sections 1, 2 and 4`, `sections 4 to 6`. Words in
quotes that follow, as in `section 7, "Selection"`, must stand in that section, or in the document if none is named. In a
document with numbered sections, `section 5.3` alone means its own. The marks of recorded conversations, `[T:066]` and `T08`, are looked up in
the folder that the document names at its top. Prints what is missing and exits 1 if there is anything.
"""
import glob
import os
import re
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
FOLDERS = ("bench", "docs", "include", "src", "tests", "tools")
KINDS = (".build", ".cpp", ".h", ".md", ".py")
LEFT_OUT = re.compile(r"docs/results|tests/structure/check_citations|.*/(node_modules|__pycache__)/")
# A line's end, and what begins the next line of a comment, are one blank.
BREAK = re.compile(r"[ \t]*\n[ \t]*(?:///?|#|\*)?[ \t]*")
NUMBERS = r"\d+(?:\.\d+)*(?:(?:, | and | to |, and )\d+(?:\.\d+)*)*"
DOCUMENT = re.compile(r"(?<![\w./*'-])((?:[\w.-]+/)*[\w-]+\.md)\b`?,?"
                      r"(?: sections? (%s))?(?:,? \"([^\"]+)\")?" % NUMBERS)
OWN = re.compile(r"(?<!\.md )(?<!\.md` )(?<!\d )(?<!\d, )\bsections? (%s)" % NUMBERS)
HEADING = re.compile(r"^#+ (?:(\d+(?:\.\d+)*)\.? )?.*$", re.MULTILINE)
MARKS = re.compile(r"`(tests/transcripts/(?:route/)?)n+-\*\.txt`")
MARK = re.compile(r"\bT:?(\d{2,3}[a-z]?)\b")


def sections(text):
    """Number to text of each numbered section, those below it included."""
    found = {}
    for heading in HEADING.finditer(text):
        if heading[1]:
            found[heading[1]] = ""
    current = None
    for line in text.splitlines():
        heading = HEADING.match(line)
        current = heading[1] or current if heading else current
        parts = current.split(".") if current else []
        for length in range(1, len(parts) + 1):
            if ".".join(parts[:length]) in found:
                found[".".join(parts[:length])] += line + "\n"
    return found


def named(numbers):
    """The sections that `1, 2 and 4` or `4 to 6` names."""
    for part in re.split(r", and |, | and ", numbers) if numbers else ():
        first, _, last = part.partition(" to ")
        yield first
        if last:
            yield from map(str, range(int(first) + 1, int(last) + 1) if "." not in first + last else [last])


class Documents:
    def __init__(self, root):
        self.root, self.read = root, {}

    def find(self, folder, name):
        """The path of a document that is cited in `folder`, or None."""
        paths = (os.path.normpath(os.path.join(self.root, start, name)) for start in ("", folder))
        return next(filter(os.path.isfile, paths), None)

    def sections(self, path):
        if path not in self.read:
            with open(path, encoding="utf-8") as file:
                self.read[path] = sections(file.read())
        return self.read[path]

    def missing(self, path, numbers, quoted=None):
        """What is wrong with a citation of these sections, or of the whole; empty when nothing is."""
        place = os.path.relpath(path, self.root)
        known = self.sections(path)
        for number in named(numbers):
            if number not in known:
                return "%s has no section %s" % (place, number)
        if quoted:
            with open(path, encoding="utf-8") as file:
                text = "".join(known[number] for number in named(numbers)) if numbers else file.read()
            if quoted not in BREAK.sub(" ", text):
                return '%s%s does not say "%s"' % (place, " section " + numbers if numbers else "", quoted)
        return ""


def objections(root, name, text, documents):
    """(place in the text, what is wrong) of each citation in a file that leads nowhere."""
    folder = os.path.dirname(name)
    for cited in DOCUMENT.finditer(text):
        path = documents.find(folder, cited[1])
        if not path:
            yield cited.start(), "%s does not exist" % cited[1]
        elif documents.missing(path, cited[2], cited[3]):
            yield cited.start(), documents.missing(path, cited[2], cited[3])
    itself = os.path.join(root, name)
    if not name.endswith(".md") or not documents.sections(itself):
        return
    for cited in OWN.finditer(text):
        if documents.missing(itself, cited[1]):
            yield cited.start(), documents.missing(itself, cited[1])
    marks = MARKS.search(text)
    for cited in MARK.finditer(text) if marks else ():
        if not glob.glob(os.path.join(root, marks[1], cited[1] + "-*.txt")):
            yield cited.start(), "%s%s-*.txt does not exist" % (marks[1], cited[1])


def check(root, names):
    """Each citation that leads nowhere as one line, in the order of the files."""
    documents, found = Documents(root), []
    for name in names:
        with open(os.path.join(root, name), encoding="utf-8", errors="replace") as file:
            text = file.read()
        lines, joined, at = [0], [], 0  # `lines`: where in the joined text each line begins
        for match in BREAK.finditer(text):
            joined.append(text[at:match.start()])
            lines += [lines[-1] + len(joined[-1]) + 1] * match[0].count("\n")
            at = match.end()
        text = " ".join(joined + [text[at:]])
        for place, objection in objections(root, name, text, documents):
            number = sum(start <= place for start in lines)
            found.append("%s:%d: %s" % (name, number, objection))
    return found


def files(root):
    yield from sorted(name for name in os.listdir(root) if name.endswith(KINDS))
    for top in FOLDERS:
        for folder, _, names in sorted(os.walk(os.path.join(root, top))):
            for name in sorted(names):
                path = os.path.relpath(os.path.join(folder, name), root)
                if name.endswith(KINDS) and not LEFT_OUT.match(path):
                    yield path


def main():
    root = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else os.path.join(HERE, "..", ".."))
    found = check(root, files(root))
    print("\n".join(found) if found else "All citations lead somewhere.")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
