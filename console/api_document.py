"""Write the API document of the server to build/openapi.json, without a running server. `npm run types` reads it."""

import json
from pathlib import Path

import nacos_core
from nacos_core.node.features import ROUTES
from nacos_core.server.openapi import document

folder = Path(__file__).parent / "build"
folder.mkdir(exist_ok=True)
described = document(ROUTES.operations, nacos_core.__version__)
# The console uses version 3 only. Types of the others would make each check slower.
described["paths"] = {path: each for path, each in described["paths"].items() if path.startswith("/nacos/v3/")}
(folder / "openapi.json").write_text(json.dumps(described))
