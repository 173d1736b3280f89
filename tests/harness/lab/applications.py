"""Wagtail, Redmine and Miniflux from tests/applications, and their users."""
import base64
import http.client
import itertools
import json
import re
import threading
import time
import urllib.parse
import urllib.request
import uuid
from abc import ABC, abstractmethod
from typing import Any, ClassVar, NamedTuple, Self

from .cluster import wait_for

ADMIN_PASSWORD = "trial-admin"


class Application(ABC):
    """An HTTP client. The class also says how its server is installed and run, with DATABASE_URL and PORT."""

    image = "pgvigil/applications"
    install: ClassVar[str]
    serve: ClassVar[str]
    stored: ClassVar[str]  # a query for the names that were written

    def __init__(self, address: str) -> None:
        self.address = address
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())

    def fetch(self, path: str, data: bytes | None = None, headers: dict[str, str] | None = None) -> str:
        request = urllib.request.Request(f"http://{self.address}{path}", data, headers or {})
        with self.opener.open(request, timeout=60) as response:
            return str(response.read().decode())

    def call(self, path: str, body: object = None) -> Any:
        login = base64.b64encode(f"admin:{ADMIN_PASSWORD}".encode()).decode()
        return json.loads(self.fetch(path, json.dumps(body).encode() if body else None,
                                     {"Authorization": f"Basic {login}", "Content-Type": "application/json"}))

    @abstractmethod
    def log_in(self) -> bool: ...

    @abstractmethod
    def write(self, name: str) -> bool:
        """True if the application has confirmed it."""


class Wagtail(Application):
    image = "pgvigil/wagtail"
    install = (f"python3 manage.py migrate && DJANGO_SUPERUSER_PASSWORD={ADMIN_PASSWORD} "
               "python3 manage.py createsuperuser --noinput --username admin --email admin@example.org")
    serve = "gunicorn --bind=:$PORT --threads=4 cms.wsgi"
    stored = "select substr(old_path, 2) from wagtailredirects_redirect"

    def submit(self, path: str, **fields: str) -> str:
        token = re.findall(r'name="csrfmiddlewaretoken" value="(\w+)"', self.fetch(path))[0]
        return self.fetch(path, urllib.parse.urlencode({**fields, "csrfmiddlewaretoken": token}).encode())

    def log_in(self) -> bool:
        return "Dashboard" in self.submit("/admin/login/", username="admin", password=ADMIN_PASSWORD)

    def write(self, name: str) -> bool:
        """The form has a choice of sites, which Django reads with a server-side cursor by default."""
        page = self.submit("/admin/redirects/add/", old_path=f"/{name}", redirect_link="https://example.org/")
        return bool(re.search(rf"{name}\S* (added|created)", page))


class Redmine(Application):
    install = f"""bin/rake db:migrate && bin/rails runner '
        Redmine::DefaultData::Loader.load("en")
        User.find_by_login("admin").update!(password: "{ADMIN_PASSWORD}", must_change_passwd: false)
        Setting.rest_api_enabled = "1"; Setting.notified_events = []
        Project.create!(name: "Trial", identifier: "trial")'"""
    serve = "puma --port $PORT"
    stored = "select subject from issues"

    def log_in(self) -> bool:
        return bool(self.call("/users/current.json")["user"]["admin"])

    def write(self, name: str) -> bool:
        return bool(self.call("/projects/trial/issues.json", {"issue": {"subject": name}})["issue"]["subject"] == name)


class Miniflux(Application):
    install = "miniflux -migrate"
    serve = f"env CREATE_ADMIN=1 ADMIN_USERNAME=admin ADMIN_PASSWORD={ADMIN_PASSWORD} miniflux"
    stored = "select title from categories"

    def log_in(self) -> bool:
        return bool(self.call("/v1/me")["is_admin"])

    def write(self, name: str) -> bool:
        return bool(self.call("/v1/categories", {"title": name})["title"] == name)


class Write(NamedTuple):
    name: str
    sent: float
    confirmed: float


class User:
    """Writes from entering the context until leaving it, and repeats nothing."""

    def __init__(self, application: Application, pause: float = 0.3) -> None:
        self.application, self.pause = application, pause
        self.writes: list[Write] = []
        self.failures: list[str] = []
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        wait_for(f"a login at {self.application.address}", self.application.log_in, 120, 1)
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ending.set()
        self.thread.join(70)

    def _run(self) -> None:
        while not self.ending.wait(self.pause):
            name, sent = uuid.uuid4().hex, time.monotonic()
            try:
                if self.application.write(name):
                    self.writes.append(Write(name, sent, time.monotonic()))
                else:
                    self.failures.append("no confirmation")
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(str(error))

    def wait_writes(self, count: int = 3) -> None:
        wanted = len(self.writes) + count
        wait_for(f"writes at {self.application.address}", lambda: len(self.writes) >= wanted, 90, 0.2)

    def gap(self) -> float:
        return max(b.confirmed - a.confirmed for a, b in itertools.pairwise(self.writes))
