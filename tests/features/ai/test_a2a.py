"""Agent cards of all versions of A2A get one form that every client decodes."""

import re
from typing import Any

import pytest

from nacos_core.domain.ai.rules import Refused
from nacos_core.features.ai import a2a
from support.ai_samples import NEW_INTERFACE, OLD_INTERFACE, REQUIREMENTS, SECURE_CARD, SECURITY

OLD = {"url": "http://a/"}
TOKEN = {"tokenUrl": "http://a/token"}


def served(card: dict[str, Any]) -> dict[str, Any]:
    united = a2a.unite(card)
    assert a2a.unite(united) == united, "a card from `ai get` is published again unchanged"
    return a2a.for_clients(united)


def address(card: dict[str, Any]) -> tuple[str, str, str]:
    return card["url"], card["preferredTransport"], card["protocolVersion"]


def test_card_with_only_a_url_gets_the_defaults() -> None:
    card = served(OLD | {"skills": [{"id": "plan"}], "provider": {"organization": "Shop"}, "x-own": {"a": 1}})
    assert address(card) == ("http://a/", "JSONRPC", "0.3.0")
    both = {"transport": "JSONRPC", "protocolBinding": "JSONRPC", "protocolVersion": "0.3.0"}
    assert card["supportedInterfaces"] == [OLD | both]
    assert card["skills"] == [{"id": "plan", "name": "plan", "description": "", "tags": []}]
    assert (card["provider"]["url"], card["defaultInputModes"], card["x-own"]) == ("", [], {"a": 1})


@pytest.mark.parametrize(
    ("interfaces", "given", "expected"),
    [
        ([NEW_INTERFACE], {}, (NEW_INTERFACE["url"], "GRPC", "1.0")),
        ([{"url": "a:1", "protocolBinding": "GRPC"}], {}, ("a:1", "GRPC", "1.0")),
        ([NEW_INTERFACE, OLD_INTERFACE], {}, (OLD_INTERFACE["url"], "JSONRPC", "0.3")),
        ([NEW_INTERFACE], OLD, ("http://a/", "JSONRPC", "0.3.0")),
        ([OLD_INTERFACE, NEW_INTERFACE], {"url": NEW_INTERFACE["url"]}, (NEW_INTERFACE["url"], "GRPC", "1.0")),
    ],
)
def test_old_clients_get_the_address_of_their_version(
    interfaces: list[dict[str, str]], given: dict[str, str], expected: tuple[str, str, str]
) -> None:
    card = served({"supportedInterfaces": interfaces} | given)
    assert address(card) == expected
    assert [each["url"] for each in card["supportedInterfaces"]] == [each["url"] for each in interfaces]
    assert not card.get("additionalInterfaces")


def test_new_requirements_reach_clients_in_the_old_form() -> None:
    card = served(SECURE_CARD)
    assert (card["security"], card["skills"][0]["security"], "securityRequirements" in card) == (
        SECURITY,
        SECURITY,
        False,
    )
    assert a2a.unite(SECURE_CARD)["securityRequirements"] == REQUIREMENTS


@pytest.mark.parametrize("given", [REQUIREMENTS, SECURITY, [{"schemes": each} for each in SECURITY]])
def test_each_requirement_of_a_skill_has_schemes(given) -> None:
    (skill,) = served(OLD | {"skills": [{"id": "a", "securityRequirements": given}]})["skills"]
    assert [sorted(each["schemes"]) for each in skill["securityRequirements"]] == [["key", "token"], []]
    assert skill["securityRequirements"][0]["schemes"]["token"] == {"list": ["read"]}


def test_requirements_of_the_java_client_come_back() -> None:
    card = served(OLD | {"securityRequirements": SECURITY})
    assert card["security"] == card["securityRequirements"] == SECURITY


@pytest.mark.parametrize(
    ("given", "added"),
    [
        ({"httpAuthSecurityScheme": {"scheme": "Bearer"}}, {"type": "http", "scheme": "Bearer"}),
        ({"apiKeySecurityScheme": {"location": "Query", "name": "k"}}, {"type": "apiKey", "in": "query", "name": "k"}),
        ({"mtlsSecurityScheme": {}}, {"type": "mutualTLS"}),
        (
            {"openIdConnectSecurityScheme": {"openIdConnectUrl": "u"}},
            {"type": "openIdConnect", "openIdConnectUrl": "u"},
        ),
        (
            {"oauth2SecurityScheme": {"flows": {"clientCredentials": TOKEN}}},
            {"type": "oauth2", "flows": {"clientCredentials": TOKEN | {"scopes": {}}}},
        ),
        ({"scheme": "basic"}, {"type": "http"}),
        ({"type": "apikey", "in": "header", "name": "k"}, {"type": "apiKey"}),
    ],
)
def test_security_scheme_gets_the_fields_of_old_clients(given: dict[str, Any], added: dict[str, Any]) -> None:
    assert served(OLD | {"securitySchemes": {"a": given}})["securitySchemes"] == {"a": given | added}


def test_signed_fields_stay_as_they_are() -> None:
    extensions = [{"uri": "urn:a", "required": True, "params": {"some_name": None}}]
    signed = {"capabilities": {"extensions": extensions}, "signatures": [{"protected": "p", "signature": "s"}]}
    card = served(signed | {"supportedInterfaces": [{"url": "a:1", "protocolBinding": "GRPC"}]})
    assert card.items() >= signed.items()
    assert "protocolVersion" not in card["supportedInterfaces"][0]


def test_spellings_of_the_sdks_are_understood() -> None:
    card = served(OLD | {"preferred_transport": "GRPC", "capabilities": {"push_notifications": "True"}})
    assert (card["preferredTransport"], card["capabilities"]) == ("GRPC", {"pushNotifications": True})


@pytest.mark.parametrize(
    ("given", "field"),
    [
        ({"url": ""}, "url"),
        ({"provider": "Shop"}, "provider"),
        ({"capabilities": {"streaming": "yes"}}, "capabilities.streaming"),
        ({"capabilities": {"extensions": ["urn:a"]}}, "capabilities.extensions[0]"),
        ({"skills": [{}, {"examples": [{"input": "a"}]}]}, "skills[1].examples[0]"),
        ({"supportedInterfaces": [OLD]}, "supportedInterfaces[0].protocolBinding"),
        ({"additionalInterfaces": [{"transport": "GRPC"}]}, "additionalInterfaces[0].url"),
        ({"securitySchemes": {"a": {"type": "bearer"}}}, "securitySchemes.a.type"),
        ({"securitySchemes": {"a": {"type": "apiKey", "in": "header"}}}, "securitySchemes.a.name"),
        ({"securitySchemes": {"a": {"httpAuthSecurityScheme": {}}}}, "securitySchemes.a.httpAuthSecurityScheme.scheme"),
        ({"security": [{"a": "read"}]}, "security[0].a"),
        ({"securityRequirements": [{"schemes": {"a": {"list": [1]}}}]}, "securityRequirements[0].schemes.a[0]"),
        ({"signatures": [{"protected": "p"}]}, "signatures[0].signature"),
    ],
)
def test_unusable_card_is_refused_with_the_field(given: dict[str, Any], field: str) -> None:
    with pytest.raises(Refused, match=re.escape(f"`agentCard.{field}`")):
        a2a.unite(OLD | given)
