#!/usr/bin/env python3
"""Prints the licences and notices of the third-party code and fonts in Telegraft's binary for this machine.

It lists every crate that the build compiles, because macros and build scripts can put code into the binary too.
"""

import argparse
import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
NOTICE_FILE = re.compile(r"(un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)
RULE = "=" * 80

# This crate's NOTICE has a section for each of its many files. The binary has only two fonts of one family.
FONT_CRATE = "typst-assets"
FONT_FAMILY = "Foxit"

INTRODUCTION = f"""\
Third-party notices

Telegraft's own licence is in the file LICENSE. Its binary is built from the crates below, and
embeds the fonts Foxit Sans and Foxit Sans Bold from the crate {FONT_CRATE}. Each crate's line has
the numbers of its licences and notices, whose texts follow the list.

The binary also contains the Rust standard library (MIT OR Apache-2.0), Copyright The Rust Project
Contributors, https://github.com/rust-lang/rust.
"""


@dataclass(frozen=True)
class Crate:
    name: str
    version: str
    licence: str
    repository: str | None
    directory: Path


def cargo(*arguments: str) -> str:
    return subprocess.check_output(["cargo", *arguments, "--locked"], cwd=ROOT, encoding="utf-8")


def third_party_crates() -> list[Crate]:
    # `cargo metadata` alone would add the crates that only the tests' features need.
    tree = cargo("tree", "--package=telegraft", "--edges=normal,build", "--prefix=none")
    compiled = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    metadata = json.loads(cargo("metadata", "--format-version=1", "--filter-platform=host-tuple"))
    return [
        Crate(
            name=package["name"],
            version=package["version"],
            licence=package["license"],
            repository=package["repository"],
            directory=Path(package["manifest_path"]).parent,
        )
        for package in metadata["packages"]
        if package["source"] and (package["name"], package["version"]) in compiled
    ]


def own_texts(crate: Crate) -> list[str]:
    """Returns a crate's licences and notices, also those of the code that it bundles in subdirectories."""
    texts = []
    for path in sorted(crate.directory.rglob("*")):
        if not path.is_file() or not NOTICE_FILE.match(path.name) or path.suffix == ".rs":
            continue
        text = path.read_text(encoding="utf-8")
        if crate.name == FONT_CRATE and path.name == "NOTICE":
            text = "\n".join(section for section in text.split(RULE) if FONT_FAMILY in section)
        texts.append(text.strip("\n"))
    return texts


def borrowed_texts(crate: Crate, texts_by_crate: dict[Crate, list[str]]) -> list[str]:
    """Finds the licence of a crate that was published without it."""
    same_licence = {other: texts for other, texts in texts_by_crate.items() if texts and other.licence == crate.licence}
    for other, texts in same_licence.items():
        if crate.repository and other.repository == crate.repository:
            return texts
    # This licence names no copyright holder, so its unchanged text is the same for all crates.
    if crate.licence == "Apache-2.0":
        for texts in same_licence.values():
            for text in texts:
                if "Version 2.0, January 2004" in text and "[name of copyright owner]" in text:
                    return [text]
    sys.exit(f"{crate.name} {crate.version} has no file with the text of its licence, {crate.licence}")


def main() -> None:
    argparse.ArgumentParser(description=__doc__).parse_args()
    texts_by_crate = {crate: own_texts(crate) for crate in third_party_crates()}
    lines = [INTRODUCTION]
    number_by_text: dict[str, int] = {}
    for crate, texts in texts_by_crate.items():
        references = []
        for text in texts or borrowed_texts(crate, texts_by_crate):
            number = number_by_text.setdefault(text, len(number_by_text) + 1)
            references.append(f"[{number}]")
        source = crate.repository or f"https://crates.io/crates/{crate.name}"
        lines.append(f"{crate.name} {crate.version} ({crate.licence}) {source} {' '.join(references)}")
    for text, number in number_by_text.items():
        lines += ["", RULE, f"[{number}]", "", text]
    sys.stdout.buffer.write("\n".join([*lines, ""]).encode())


if __name__ == "__main__":
    main()
