"""The examples of the README, and those of the manual for a node in a program or a test, as the pages show them."""

import re
import shlex
from pathlib import Path

import httpx

from installed.programs import run, serve
from support.patience import PATIENCE_S

ROOT = Path(__file__).parents[2]


def read_page(name: str) -> str:
    return (ROOT / name).read_text("utf-8")


def read_programs(page: str) -> list[str]:
    return re.findall(r"^```python\n(.*?)^```", read_page(page), re.MULTILINE | re.DOTALL)


def test_commands_of_the_readme_work(address: str) -> None:
    commands = re.findall(r"^nacos-core .*", read_page("README.md"), re.MULTILINE)
    with serve():
        outputs = [run(*shlex.split(command)) for command in commands]
        console = httpx.get(f"http://{address}/nacos/ui/", timeout=PATIENCE_S, trust_env=False)
    assert outputs[-1] == "hello"
    assert '<div id="app">' in console.text
    assert Path("nacos-data").is_dir()


def test_node_runs_inside_a_program() -> None:
    output = run("python", "-c", read_programs("docs/reference/embedding.md")[0])
    assert "greeting: hello" in output
    assert "10.0.0.7" in output


def test_tests_of_the_guide_pass() -> None:
    pattern = r"<!-- file: (\S+) -->\n```\w+\n(.*?)^```"
    for name, text in re.findall(pattern, read_page("docs/guides/testing.md"), re.MULTILINE | re.DOTALL):
        Path(name).write_text(text, "utf-8")
    Path("nacos/configs").mkdir(parents=True)
    Path("nacos/configs/shop.yaml").write_text("currency: EUR")
    assert "2 passed" in run("pytest", "-q")


def test_tests_of_the_reference_pass() -> None:
    """They use unittest, a stopped clock, and a cluster that loses its leader."""
    programs = read_programs("docs/reference/testing.md")
    Path("test_reference.py").write_text("\n".join(programs), "utf-8")
    assert f"{len(programs)} passed" in run("pytest", "-q", "-o", "nacos_stopped_clock=true")
