interval_seconds: 60
