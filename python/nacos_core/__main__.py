"""``python -m nacos_core``."""

from nacos_core.tools.cli import main

raise SystemExit(main())
