"""An HTTP client with cookies. Whatever host a URL or a redirect names, it connects to the Ingress on this machine."""

import base64
import http.client
import json
import re
import socket
import ssl
import urllib.error
import urllib.parse
import urllib.request
from typing import Any

PATIENCE_SECONDS = 8
# The sites' certificates are self-signed.
ANY_CERTIFICATE = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
ANY_CERTIFICATE.check_hostname = False
ANY_CERTIFICATE.verify_mode = ssl.CERT_NONE


class BadAnswer(Exception):
    """The site didn't answer, or not with what a visitor needs."""

    def __init__(self, message: str, status: int | None = None):
        super().__init__(message)
        self.status = status


class PlainConnection(http.client.HTTPConnection):
    def connect(self) -> None:
        self.sock = socket.create_connection(("127.0.0.1", self.port), self.timeout)


class SecureConnection(PlainConnection):
    default_port = 443

    def connect(self) -> None:
        super().connect()
        self.sock = ANY_CERTIFICATE.wrap_socket(self.sock, server_hostname=self.host)


class IngressHandler(urllib.request.AbstractHTTPHandler):
    http_request = https_request = urllib.request.AbstractHTTPHandler.do_request_

    def http_open(self, request: urllib.request.Request) -> http.client.HTTPResponse:
        return self.do_open(PlainConnection, request)

    def https_open(self, request: urllib.request.Request) -> http.client.HTTPResponse:
        return self.do_open(SecureConnection, request)


class Browser:
    def __init__(self, site: str, patience: float = PATIENCE_SECONDS):
        self.site, self.patience = site, patience
        self.headers: dict[str, str] = {}
        self.last_url = site
        self.opener = urllib.request.OpenerDirector()
        for handler in (IngressHandler, urllib.request.UnknownHandler, urllib.request.HTTPCookieProcessor, urllib.request.HTTPRedirectHandler,
                        urllib.request.HTTPErrorProcessor, urllib.request.HTTPDefaultErrorHandler):
            self.opener.add_handler(handler())

    def use_password(self, user: str, password: str) -> None:
        self.headers["Authorization"] = "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()

    def use_token(self, token: str) -> None:
        self.headers["Authorization"] = f"Bearer {token}"

    def request(self, method: str, path: str, body: str | None = None, content_type: str = "") -> str:
        self.last_url = self.site + path
        headers = {**self.headers, "Content-Type": content_type} if content_type else self.headers
        request = urllib.request.Request(self.last_url, None if body is None else body.encode(), headers, method=method)
        try:
            with self.opener.open(request, timeout=self.patience) as response:
                return str(response.read().decode(errors="replace"))
        except urllib.error.HTTPError as error:
            error.close()
            raise BadAnswer(f"{method} {path}: status {error.code}", error.code) from None
        except (OSError, http.client.HTTPException) as error:
            raise BadAnswer(f"{method} {path}: {error}") from None

    def get(self, path: str) -> str:
        return self.request("GET", path)

    def submit(self, path: str, form: dict[str, str]) -> str:
        return self.request("POST", path, urllib.parse.urlencode(form), "application/x-www-form-urlencoded")

    def send(self, path: str, content: Any, method: str = "POST") -> str:
        return self.request(method, path, json.dumps(content), "application/json")


def find(pattern: str, page: str) -> str:
    """Returns what the pattern's group matches."""
    match = re.search(pattern, page, re.S)
    if not match:
        raise BadAnswer(f"the answer lacks {pattern}: {page[:200]!r}")
    return match[1]


def member(name: str, page: str) -> str:
    """Returns a member of an answer in JSON."""
    try:
        return str(json.loads(page)[name])
    except (ValueError, LookupError, TypeError):
        raise BadAnswer(f"the answer lacks {name}: {page[:200]!r}") from None
