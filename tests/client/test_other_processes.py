"""Errors cross processes, and a client says why it does not."""

import inspect
import pickle

import pytest

import nacos_core
from nacos_core import errors
from nacos_core.client import errors as client_errors
from nacos_core.integrations import httpx, requests

KINDS = {
    each
    for module in (errors, client_errors, httpx, requests)
    for each in vars(module).values()
    if inspect.isclass(each) and issubclass(each, nacos_core.NacosCoreError)
}


def copy(error):
    copied = pickle.loads(pickle.dumps(error))
    assert (type(copied), str(copied)) == (type(error), str(error))
    return copied


@pytest.mark.parametrize("kind", sorted(KINDS, key=str), ids=lambda kind: f"{kind.__module__}.{kind.__name__}")
def test_each_error_keeps_its_type_text_and_attributes(kind):
    error = kind.__new__(kind)
    error.args, error.code, error.explain = ("why",), 7, lambda: None
    assert copy(error).code == 7


def test_real_refusals_keep_their_details(nacos_client, tmp_path):
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs" / "a.json").write_text("{")
    with pytest.raises(nacos_core.PlanRefused) as refused:
        nacos_client.config.apply(tmp_path)
    assert copy(refused.value).plan == refused.value.plan
    with pytest.raises(nacos_core.Objected) as objected:
        nacos_client.config.set("a.json", "{")
    assert copy(objected.value).objections == objected.value.objections


def test_client_and_settings_name_the_remedy(nacos_client):
    settings = nacos_client.config.live("a.yaml", dict, optional=True)
    for each in (nacos_client, nacos_client.config, settings):
        with pytest.raises(TypeError, match=r"call nacos_core\.connect\(\) in the other process"):
            pickle.dumps(each)
