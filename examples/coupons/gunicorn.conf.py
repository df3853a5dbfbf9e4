from nacos_core.integrations.gunicorn import register

when_ready = register("templates")
