"""`make results`: measure all tables of RESULTS.md at one commit, and write that page and its chart.

Finished sections are kept until the page is written, so a run that was interrupted continues at the same commit.
"""

import argparse
import json
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from string import Template

from cluster_etcd import find_etcd
from compare import CHECKOUT, progress
from compare_servers import find_load, find_rnacos, machine_facts, raise_open_files_limit, reported_version
from results_sections import SECTIONS, Programs, Tables

PAGE = Path("benches/RESULTS.md")
CHART = Path("docs/site.svg")
PREVIOUS_RELEASE = "1f5a7187"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rnacos", help="the rnacos program (RNACOS, PATH, or installed with cargo)")
    parser.add_argument("--etcd", help="the etcd program (ETCD, or built with Go)")
    parser.add_argument("--previous", metavar="PYTHON", help="interpreter with the previous release (built from git)")
    arguments = parser.parse_args()
    raise_open_files_limit()
    signal.signal(signal.SIGTERM, lambda _number, _frame: sys.exit(143))  # so that the servers are stopped
    find_commit(CHECKOUT)  # before the builds, which take minutes
    programs = Programs(
        generator=find_load(None, CHECKOUT),
        rnacos=find_rnacos(arguments.rnacos, CHECKOUT),
        etcd=find_etcd(arguments.etcd, CHECKOUT),
        sdk_python=install_sdk(),
        previous_python=arguments.previous or install_previous(),
    )
    write_page(CHECKOUT, programs)
    progress(f"wrote {PAGE} and {CHART}: repeat the headline figures in both READMEs")
    return 0


def find_commit(checkout: Path) -> str:
    """Return the commit of a checkout without changes."""
    git = ["git", "-C", str(checkout)]
    if changed := subprocess.check_output([*git, "diff", "--name-only", "HEAD"], text=True).split():
        raise SystemExit(f"the figures must belong to one commit: commit or restore {', '.join(changed)}")
    return subprocess.check_output([*git, "rev-parse", "HEAD"], text=True).strip()


def install_sdk() -> str:
    """Return an interpreter with the official Python client, in the version of the tests."""
    sys.path += [str(CHECKOUT / "tests"), str(CHECKOUT / "tests" / "sdk")]
    from test_python import build

    return build(3)[0]


def install_previous() -> str:
    """Return an interpreter with the previous release. Unlike that of the tests, it is optimized."""
    folder = CHECKOUT / "target" / f"optimized-{PREVIOUS_RELEASE}"
    python, source = folder / "bin" / "python", folder / "source.tar"
    if not (folder / "bin" / "nacos-core").exists():
        subprocess.run([sys.executable, "-m", "venv", "--clear", folder], check=True)
        archive = ["archive", "--prefix=source/", "--output", source, PREVIOUS_RELEASE]
        subprocess.run(["git", "-C", CHECKOUT, *archive], check=True)
        subprocess.run([python, "-m", "pip", "install", "--quiet", source], check=True)
    return str(python)


def write_page(checkout: Path, programs: Programs) -> None:
    """Measure the sections that are not finished yet, and write the page."""
    commit = find_commit(checkout)
    peers = f"r-nacos {reported_version(programs.rnacos)}, etcd {reported_version(programs.etcd)}"
    facts = machine_facts(checkout) | {"Other servers": peers}
    kept = checkout / "target" / f"results of {commit} with {peers}.json"
    kept.parent.mkdir(exist_ok=True)
    finished: dict[str, Tables] = json.loads(kept.read_text()) if kept.exists() else {}
    finished.setdefault("facts", {"facts": "\n".join(f"- {name}: {fact}" for name, fact in facts.items())})
    for name, measure in SECTIONS.items():
        if name in finished:
            continue
        progress(f"--- {name}")
        with tempfile.TemporaryDirectory(prefix="nacos-results-") as folder:
            finished[name] = measure(programs, Path(folder))
        if find_commit(checkout) != commit:
            raise SystemExit("the commit has changed during the measurement: run it again")
        kept.write_text(json.dumps(finished))
    tables = {name: text.strip() for section in finished.values() for name, text in section.items()}
    template = Template((checkout / f"{PAGE}.in").read_text(encoding="utf-8"))
    (checkout / PAGE).write_text(template.substitute(tables), encoding="utf-8")
    (checkout / CHART).write_text(tables["chart"] + "\n", encoding="utf-8")
    kept.unlink()


if __name__ == "__main__":
    sys.exit(main())
