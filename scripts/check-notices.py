#!/usr/bin/env python3
"""Fails if a release archive lacks the notice of a crate or a font in its binary.

    cargo build --release -p telegraft --message-format json | scripts/check-notices.py ARCHIVE

It shares no source with make-notices.py: the crates are those that the build reports, and the fonts are the font files
of these crates whose bytes are in the binary.
"""

import argparse
import json
import re
import sys
import tarfile
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fnmatch import fnmatch
from pathlib import Path

NOTICES = "THIRD-PARTY-NOTICES.txt"
FONT_SUFFIXES = {".cff", ".otf", ".pfb", ".ttc", ".ttf", ".woff", ".woff2"}


@dataclass(frozen=True, order=True)
class Crate:
    name: str
    version: str
    directory: Path


def compiled_crates(messages: Iterable[str]) -> Iterator[Crate]:
    """Yields the crates of a build that are not Telegraft's own."""
    for message in map(json.loads, messages):
        if message["reason"] == "compiler-artifact" and not message["package_id"].startswith("path+"):
            name, version = message["package_id"].rsplit("#", 1)[1].split("@")
            yield Crate(name, version, Path(message["manifest_path"]).parent)


def embedded_fonts(crate: Crate, binary: bytes) -> list[Path]:
    fonts = (path for path in crate.directory.rglob("*") if path.suffix in FONT_SUFFIXES)
    return sorted(font for font in fonts if font.read_bytes() in binary)


def texts_of(crate: Crate, notices: str) -> list[str]:
    """Returns the texts that the crate's line refers to."""
    index, *sections = re.split(r"^={80}\n(\[\d+\])$", notices, flags=re.MULTILINE)
    text_by_reference = dict(zip(sections[::2], sections[1::2]))
    lines = [line for line in index.splitlines() if line.startswith(f"{crate.name} {crate.version} ")]
    return [text_by_reference.get(reference, "") for line in lines for reference in re.findall(r"\[\d+\]", line)]


def is_licence(text: str) -> bool:
    """Whether a text has terms, and not only the name of a licence. Each one disclaims warranties."""
    return re.search(r"\bas\W+is\b", text, re.IGNORECASE) is not None


def covers(text: str, font: str) -> bool:
    """Whether a text has a copyright and a licence, and names the font's file, perhaps with a `*`."""
    names_font = any(fnmatch(font, word) for word in text.split() if "/" in word)
    return names_font and "Copyright" in text and is_licence(text)


def read_member(archive: tarfile.TarFile, name: str) -> bytes:
    file = archive.extractfile(name) if name in archive.getnames() else None
    if file is None:
        sys.exit(f"the archive has no file {name}")
    return file.read()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("archive", type=Path)
    with tarfile.open(parser.parse_args().archive) as archive:
        binary = read_member(archive, "telegraft")
        notices = read_member(archive, NOTICES).decode()
    crates = sorted(set(compiled_crates(sys.stdin)))
    fonts = []
    missing = []
    for crate in crates:
        texts = texts_of(crate, notices)
        if not any(map(is_licence, texts)):
            missing.append(f"the licence of {crate.name} {crate.version}")
        for path in embedded_fonts(crate, binary):
            fonts.append(path.name)
            if not any(covers(text, str(path.relative_to(crate.directory))) for text in texts):
                missing.append(f"the notice of the font {path.name}")
    if missing:
        sys.exit("\n".join(f"{NOTICES} lacks {item}" for item in missing))
    if not fonts:
        sys.exit(f"the build's {len(crates)} crates have no font that is in the binary, so the check is incomplete")
    print(f"{NOTICES} has the licences of {len(crates)} crates, and the notices of {' and '.join(fonts)}")


if __name__ == "__main__":
    main()
