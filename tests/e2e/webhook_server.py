"""An HTTPS server on loopback for admission and conversion webhooks."""
import base64
import json
import pathlib
import ssl
import subprocess
import threading
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Json = dict[str, Any]
Handler = Callable[[Json], Json]  # from a review's request to its response, without the uid
CONFIGURATIONS = "/apis/admissionregistration.k8s.io/v1"


def add_field(path: str, value: Any) -> Json:
    """Returns a response that sets one field."""
    patch = json.dumps([{"op": "add", "path": path, "value": value}])
    return {"allowed": True, "patchType": "JSONPatch", "patch": base64.b64encode(patch.encode()).decode()}


class Exchange(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = -1  # headers and body in one segment
    server: "WebhookServer"
    began = 0.0

    def parse_request(self) -> bool:
        self.began = time.perf_counter()
        return super().parse_request()

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        name, request = self.path.split("?")[0][1:], review.pop("request")
        self.server.requests.append((name, request))
        body = json.dumps(review | {"response": {"uid": request["uid"]} | self.server.handlers[name](request)}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
        self.server.seconds.append(time.perf_counter() - self.began)

    def log_message(self, format: str, *args: Any) -> None:
        pass


class WebhookServer(ThreadingHTTPServer):
    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(("127.0.0.1", 0), Exchange)
        certificate, key = folder / "webhook.crt", folder / "webhook.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1", "-keyout", key,
                        "-out", certificate, "-subj", "/CN=webhook", "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.bundle = base64.b64encode(certificate.read_bytes()).decode()
        self.handlers: dict[str, Handler] = {}
        self.requests: list[tuple[str, Json]] = []
        self.seconds: list[float] = []  # of each request, from its first line until the answer is ready
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Callers that time out close their connections."""

    def client_config(self, name: str, handler: Handler) -> Json:
        self.handlers[name] = handler
        return {"url": f"https://127.0.0.1:{self.server_port}/{name}", "caBundle": self.bundle}

    def configuration(self, name: str, resource: str, handler: Handler, **fields: Any) -> Json:
        """Returns a configuration with one webhook for all operations on the resource, without apiVersion and kind."""
        rule = {"operations": ["*"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": [resource]}
        webhook = {"name": f"{name}.example.com", "clientConfig": self.client_config(name, handler), "rules": [rule], "sideEffects": "None",
                   "admissionReviewVersions": ["v1"]}
        return {"metadata": {"name": name}, "webhooks": [webhook | fields]}
