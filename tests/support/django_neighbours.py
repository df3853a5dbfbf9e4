"""A Django project with django-cachalot and django-dbbackup: `django_neighbours.py SERVER FOLDER FIRST SECOND`.

The last two are entries of `DATABASES` in JSON. It prints what both packages do after the change from one to the other.
"""

import json
import sys
from pathlib import Path

import django
from django.conf import settings

import nacos_core
from nacos_core.integrations.django import follow
from support.patience import wait_until


def main(address, folder, first, second):
    with nacos_core.connect(address) as client:
        client.config.publish("db.json", first)
        live = client.config.live("db.json", dict)
        storage = {"BACKEND": "django.core.files.storage.FileSystemStorage", "OPTIONS": {"location": folder}}
        settings.configure(
            DATABASES={"default": follow(live, dict)},
            INSTALLED_APPS=["django.contrib.contenttypes", "cachalot", "dbbackup"],
            STORAGES={"dbbackup": storage},
        )
        django.setup()
        from dbbackup.db.base import get_connector
        from django.contrib.contenttypes.models import ContentType
        from django.core.management import call_command
        from django.db import connection
        from django.test.utils import CaptureQueriesContext

        client.config.publish("db.json", second)
        wait_until(lambda: live.value == json.loads(second))
        call_command("migrate", verbosity=0)
        with CaptureQueriesContext(connection) as queries:
            for _ in range(3):
                ContentType.objects.count()
        call_command("dbbackup", verbosity=0, output_filename="backup")
        has_table = b"django_content_type" in Path(folder, "backup").read_bytes()
        print(
            json.dumps({"queries": len(queries), "connector": type(get_connector()).__name__, "has_table": has_table})
        )


if __name__ == "__main__":
    main(*sys.argv[1:])
