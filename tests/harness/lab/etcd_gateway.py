"""Reads a key through etcd's JSON gateway."""
import base64
import http.client
import json
import urllib.request
from collections.abc import Iterable


def get(urls: Iterable[str], key: str) -> str | None:
    """A linearizable read, in the format of "etcdctl get -w json". None if no member responds quickly."""
    body = json.dumps({"key": base64.b64encode(key.encode()).decode()}).encode()
    for url in urls:
        try:
            with urllib.request.urlopen(f"{url}/v3/kv/range", body, timeout=1) as response:
                return str(response.read().decode())
        except (OSError, http.client.HTTPException):
            continue
    return None
