"""Print the licence notices of the Rust crates that are linked into the extension, on any system.

`make notices` writes them to THIRD-PARTY-LICENSES.txt, which is in every wheel.
"""

import json
import subprocess
from collections import defaultdict
from pathlib import Path

ROOT = Path(__file__).parents[1]
TARGETS = ("x86_64-unknown-linux-gnu", "aarch64-apple-darwin", "x86_64-pc-windows-gnu")
LICENSES = ("LICENSE-MIT", "license-mit", "LICENSE", "LICENSE.md", "LICENSE.txt")
FURTHER = ("LICENSE-BoringSSL", "LICENSE-other-bits")
"""Licences of parts of a crate."""
WITHOUT_TEXT = "Used under the Apache License 2.0 (see LICENSE)."
"""For crates that offer this licence and contain no text."""
HEAD = """\
The compiled extension of nacos-core contains the Rust crates below. Where a
crate offers a choice of licences, it is used under the one that is given here.

It also contains the Rust standard library, copyright The Rust Project
Developers, under the Apache License 2.0 (see LICENSE). Its mathematical
functions derive from musl, copyright 2005-2020 Rich Felker and others, under
the MIT License.

The notices of the JavaScript libraries in the web console are in
the compressed file of licenses in nacos_core/features/console/site.
"""


def cargo(*arguments: str) -> str:
    """Return the output of a cargo command for the workspace."""
    return subprocess.run(
        ["cargo", *arguments, "--locked"], cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True
    ).stdout


def linked_crates() -> set[str]:
    """Return name and version of each crate that is linked, without those that only run at build time."""
    tree = (
        "tree",
        "--package=nacos-core-python",
        "--all-features",
        "--edges=normal,no-proc-macro",
        "--prefix=none",
        "--format={p}",
    )
    lines = {line for target in TARGETS for line in cargo(*tree, f"--target={target}").splitlines()}
    return {" ".join(line.split()[:2]).replace(" v", " ") for line in lines if str(ROOT) not in line}


def notices() -> str:
    """Return the text of each licence once, below the crates that it applies to."""
    linked, crates_by_text = linked_crates(), defaultdict[str, list[str]](list)
    platforms = (f"--filter-platform={target}" for target in TARGETS)
    for package in json.loads(cargo("metadata", "--all-features", "--format-version=1", *platforms))["packages"]:
        if (crate := f"{package['name']} {package['version']}") in linked:
            folder = Path(package["manifest_path"]).parent
            files = [next((name for name in LICENSES if (folder / name).exists()), ""), *FURTHER]
            texts = [(folder / name).read_text().strip() for name in files if name and (folder / name).exists()]
            assert texts or "Apache-2.0" in package["license"], f"{crate} has no licence text"
            crates_by_text["\n\n".join(texts) or WITHOUT_TEXT].append(f"{crate} ({package['license']})")
    sections = sorted("\n".join([*sorted(crates), "", text, ""]) for text, crates in crates_by_text.items())
    return f"\n{'-' * 80}\n\n".join([HEAD, *sections])


if __name__ == "__main__":
    print(notices(), end="")
