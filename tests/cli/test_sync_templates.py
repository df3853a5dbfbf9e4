"""Templates of `sync` are ordinary Jinja, and no instance can add a directive."""

from unittest.mock import AsyncMock, Mock

import anyio
import jinja2
import pytest

from nacos_core import ConfigRefused, Instance
from nacos_core.cli.agents.templates import TemplateSource
from nacos_core.cli.shared.printer import Printer

HOSTS = [
    Instance(ip="10.0.0.1", port=82, metadata={"zone": "杭州", "tags": "a,b c", "区": "1"}),
    Instance(ip="10.0.0.2", port=81),
]


@pytest.fixture
def render(tmp_path):
    def render(text, *states):
        (tmp_path / "t.j2").write_text(text, "utf-8")
        source = TemplateSource(Printer("sync"), tmp_path / "t.j2", "g")
        watches = [Mock(read=AsyncMock(return_value=Mock(hosts=hosts))) for hosts in states or [HOSTS]]
        return "|".join(anyio.run(source.build, each).text for each in watches)

    return render


def render_plainly(text, **options):
    return jinja2.Template(text, **options).render(service=lambda _: HOSTS)


def test_each_filter_takes_the_result_of_another(render):
    compared = set()
    for name in jinja2.filters.FILTERS:
        for call in (name, f"{name}|list", f"{name}(1)|list"):
            text = f"{{{{ service('a')|map(attribute='port')|{call} }}}}"
            try:
                expected = render_plainly(text, undefined=jinja2.StrictUndefined)
            except Exception:  # it takes other arguments
                continue
            if not any(each in expected.lower() for each in ("0x", "'0', 'x'", "<")):  # the address of an object
                assert render(text) == expected, text
                compared.add(name)
    assert compared >= {"sort", "min", "max", "unique", "batch", "slice", "reverse", "sum"}


@pytest.mark.parametrize(
    "expression",
    [
        "service('a')|selectattr('metadata.zone', 'eq', '杭州')|sort(attribute='port')|join(',', 'ip')",
        "service('a')|rejectattr('metadata.zone', 'in', ['杭州'])|join(',', 'ip')",
        "service('a')|selectattr('metadata.zone')|join(',', 'ip')",
        "service('a')[1].metadata.zone|default('none')",
        "'b c' in service('a')[0].metadata.tags.split(',')",
        "service('a')[0].metadata['区']",
    ],
)
def test_conditions_see_the_registered_metadata(render, expression):
    assert render(f"{{{{ {expression} }}}}") == render_plainly(f"{{{{ {expression} }}}}") != ""


def test_metadata_is_printed_encoded_and_never_missing(render):
    assert render("{{ service('a')[0].metadata.tags.split(',')|join(' ') }}") == "a b%20c"
    assert render("{{ service('a')[0].metadata.tags|decoded|tojson }}") == '"a,b c"'
    with pytest.raises(ConfigRefused, match="lacks the metadata 'zone'"):
        render("{{ service('a')[1].metadata.zone }}")


def test_other_templates_get_the_present_instances(render, tmp_path):
    (tmp_path / "part.j2").write_text("{% set count = service('a')|length %}{{ count }}")
    assert render("{% include 'part.j2' %}{% import 'part.j2' as it %}{{ it.count }}", HOSTS, HOSTS[:1]) == "22|11"


def test_an_address_that_another_server_accepts_adds_no_directive(render, capsys):
    hosts = [Instance(ip=ip, port=80) for ip in ("x;root", "a\nb", "fe80::1%a;b", "db.example")]
    assert render("{{ service('a') | join(' ', 'address') }}", hosts) == "db.example:80"
    assert capsys.readouterr().err.count("is no address") == 3
