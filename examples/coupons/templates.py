"""Coupon templates, on Django: gunicorn templates:application"""

from contextlib import closing
from dataclasses import dataclass
from datetime import date

import django.conf
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.db.utils import ConnectionHandler
from django.http import JsonResponse
from django.urls import path

import nacos_core
from nacos_core.integrations.django import follow


@dataclass
class Database:
    engine: str
    name: str
    host: str = ""
    port: str = ""
    user: str = ""
    password: str = ""

    def describe(self) -> dict[str, str]:
        return {name.upper(): value for name, value in vars(self).items()}

    def log_in(self) -> None:
        with closing(ConnectionHandler({"default": self.describe()})["default"]) as trial:
            trial.connect()


client = nacos_core.connect(application="templates", cache="nacos-cache")
django.conf.settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["templates"])
database = client.config.live("database.yaml", Database, check=Database.log_in)  # a wrong password is rejected
django.conf.settings.DATABASES = {"default": follow(database, Database.describe)}
application = get_wsgi_application()


def show(request, code):
    with connection.cursor() as cursor:
        cursor.execute("SELECT percent FROM coupons WHERE code = %s", [code])
        row = cursor.fetchone()
    return JsonResponse({"percent": row[0] if row else 0})


def expire(request):
    with connection.cursor() as cursor:
        cursor.execute("DELETE FROM coupons WHERE last_day < %s", [date.today().isoformat()])
        return JsonResponse({"expired": cursor.rowcount})


urlpatterns = [path("coupons/<code>", show), path("expiry", expire)]

if __name__ == "__main__":  # in place of migrations
    with connection.cursor() as cursor:
        cursor.execute("CREATE TABLE IF NOT EXISTS coupons (code text PRIMARY KEY, percent int, last_day text)")
        cursor.execute("INSERT INTO coupons VALUES ('SPRING', 30, '2099-12-31') ON CONFLICT DO NOTHING")
