engine: django.db.backends.sqlite3
name: coupons.sqlite3
