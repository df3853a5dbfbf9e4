"""Generates contents for the class ``Shop`` of spring/Binding.java, in the many ways in which people write them."""

import json
import random
from typing import Any

TEXTS = [
    *("plain", "two words", "123456", "1.10", "0123", "12:30", "NO", "on", "2026-01-01", "1e3", "0x1F", "1_000", "~"),
    *("", "a,b", "密码😀", "a=b", "C:\\dir", "tab\there", " padded ", "12345678.9", "0.0001", "-0", "+5", "x#y", "'"),
    *("${DB_HOST}", "${db.host:no}", "${NONE:a:b}", "${NONE:}", "${NONE}", "${NONE:${DB_HOST}}/x", "${base.the-name}"),
    *("${base.theName:exact}", "${base.${KEY}}", "\\${DB_HOST}", "${base.chain}", "${", "${NONE:{a}}", "$DB_HOST"),
]
INTEGERS = ["0", "42", "-7", "+5", "010", "08", "0x1F", "#10", "1_000", " 5 ", "", "${NONE:80}", "${base.number}"]
DURATIONS = ["30s", "500ms", "3000", "0", "2H", "1d", "-5m", "7us", "2000ns", "PT1M30S", "p2d", "", "${NONE:250}"]
POOL = {"max-size": INTEGERS, "idle-time": DURATIONS, "user-name": TEXTS, "host-names": ("list", TEXTS)}
SHOP = {
    "display-name": TEXTS,
    "item-count": INTEGERS,
    "fee-rate": ["1.5", "2", "1e3", ".5", "5.", "-0.25", "1.5f", "1_0.5", "", "${NONE:0.1}"],
    "open-now": ["true", "False", "on", "OFF", "yes", "No", "'1'", "tRuE", "", "${NONE:on}"],
    "read-timeout": DURATIONS,
    "max-upload": ["10MB", "512", "1KB", "2GB", "1TB", "3 MB", "7B", "", "${NONE:5MB}"],
    "work-mode": ["READ_ONLY", "read-only", "readOnly", "fast", "off", "OFF", "false", ""],
    "tags": ("list", TEXTS),
    "open-ports": ("list", ["80", "443", "0x50", "${NONE:8080}"]),
    "main-pool": POOL,
    "spare-pools": ("list", POOL),
    "log-levels": ("map", ["root", "com.shop", "com.shop.db", "[a.b/c]", "Mixed_Case", "/api", "404"], TEXTS),
    "named-pools": ("map", ["first", "Second", "[eu.west]", "read-only"], POOL),
    "role-users": ("map", ["admin", "team.a", "[x y]"], ("list", TEXTS)),
}
CONDITIONS = ["dev", "prod", "!dev", "dev,eu", "prod & eu", "dev | (prod & !eu)", "default", "!(dev | prod)", "live"]
GENERAL = {
    "base": {"the-name": "shop", "number": "12", "chain": "${base.the-name}-${base.number}"},
    "logging": {"level": {"com.shop": "INFO", "com.shop.db": "DEBUG"}},
    "unread": {"list[3]": "gap", "circle": "${unread.circle}"},
}

Tree = Any


def generate(chance: random.Random) -> dict[str, Any]:
    """Return a case: one to three layers, each with one to three documents."""
    environment = {"DB_HOST": "db1", "KEY": "number"}
    if chance.random() < 0.4:
        environment["SPRING_PROFILES_ACTIVE"] = chance.choice(["dev", "prod", "prod,eu", "other"])
    layers = []
    for layer in range(chance.randint(1, 3)):
        documents = [{_spell(chance, "my-shop"): _choose(chance, SHOP)} for _ in range(chance.randint(1, 3))]
        for document in documents[1:]:
            if chance.random() < 0.7:
                document["spring.config.activate.on-profile"] = chance.choice(CONDITIONS)
        if layer == 0:
            documents[0] |= GENERAL
        if chance.random() < 0.3:
            name = chance.choice(["active", "include", "default", "group.prod"])
            documents[0][f"spring.profiles.{name}"] = chance.choice(["dev", "live,eu", "${NONE:prod}"])
        if chance.random() < 0.5:
            content = "---\n".join(_write_yaml(chance, each, "") for each in documents)
            layers.append({"type": "yaml", "content": content})
        else:
            # A comment after the separator would join two documents. Spring then picks among spellings by their hashes.
            texts = [
                "".join(_write_properties(chance, each, "")).lstrip().removeprefix("# note\n") for each in documents
            ]
            content = chance.choice(["#---\n", "!---\n", "\n#---\n\n"]).join(texts)
            layers.append({"type": "properties", "content": content.replace("\n", chance.choice(["\n", "\r\n"]))})
    return {"layers": layers, "environment": environment, "typed": True}


def _choose(chance: random.Random, kind: Any) -> Tree:
    match kind:
        case dict():
            names = chance.sample(list(kind), chance.randint(1, min(5, len(kind))))
            return {_spell(chance, name): _choose(chance, kind[name]) for name in names}
        case ("map", keys, values):
            return {key: _choose(chance, values) for key in chance.sample(keys, chance.randint(1, 3))}
        case ("list", items):
            chosen = [_choose(chance, items) for _ in range(chance.randint(0, 3))]
            return chance.choice([",", " , "]).join(chosen) if items is not POOL and chance.random() < 0.4 else chosen
    return chance.choice(kind)


def _spell(chance: random.Random, name: str) -> str:
    first, *others = name.split("-")
    camel = first + "".join(map(str.title, others))
    return chance.choice([name, name, camel, name.replace("-", "_"), name.replace("-", "_").upper()])


def _join(prefix: str, key: str) -> str:
    return prefix + key if not prefix or key.startswith("[") else f"{prefix}.{key}"


def _write_yaml(chance: random.Random, tree: dict[str, Tree], indent: str, prefix: str = "") -> str:
    text = ""
    for name, value in tree.items():
        key = _join(prefix, name)
        start = indent + (json.dumps(key) if "[" in key or key.isdigit() else key) + ":"
        if isinstance(value, dict) and chance.random() < 0.3:
            text += _write_yaml(chance, value, indent, key)
        elif isinstance(value, dict):
            text += f"{start}\n{_write_yaml(chance, value, indent + '  ')}"
        elif isinstance(value, list):
            text += start + ("\n" if value else " []\n")
            for each in value:
                is_mapping = isinstance(each, dict)
                item = "\n" + _write_yaml(chance, each, indent + "  ") if is_mapping else _write_scalar(chance, each)
                text += f"{indent}-{item}"
        else:
            text += start + _write_scalar(chance, value)
    return text


def _write_scalar(chance: random.Random, text: str) -> str:
    if text == "'1'":
        return f" {text}\n"
    if chance.random() < 0.2 or text[:1] in ("'", "!", "#", ",", " ") or " #" in text:
        return f" {json.dumps(text, ensure_ascii=False)}\n"
    return f" {text}" + chance.choice(["\n", "\n", " # note\n", "\t# note\n" if text else "\n"])


def _write_properties(chance: random.Random, tree: Tree, name: str) -> list[str]:
    if isinstance(tree, dict):
        return [line for key, each in tree.items() for line in _write_properties(chance, each, _join(name, key))]
    if isinstance(tree, list) and tree and isinstance(tree[0], str) and chance.random() < 0.2:
        return _write_properties(chance, ",".join(tree), f"{name}[]")
    if isinstance(tree, list) and tree:
        return [line for index, each in enumerate(tree) for line in _write_properties(chance, each, f"{name}[{index}]")]
    text = (tree or "").replace("'1'", "1").replace("\\", "\\\\").replace("\t", "\\t")
    text = text.replace(" ", chance.choice([" ", "\\ ", "\\u0020"]))
    separator = chance.choice(["=", "=", " = ", ":", " ", "=\\\n    "] if text.strip() else ["="])
    return [chance.choice(["", "", "", "  ", "# note\n", "\n"]) + name.replace(" ", "\\ ") + separator + text + "\n"]
