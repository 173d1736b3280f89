"""The recipe for Django in docs/configure/pooler.md."""
import dj_database_url

DATABASES = {"default": dj_database_url.config(conn_max_age=30, conn_health_checks=True)}
DATABASES["default"]["DISABLE_SERVER_SIDE_CURSORS"] = True
