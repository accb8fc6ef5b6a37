"""A small client of the Kubernetes API, for several threads."""
import http.client
import json
import pathlib
import ssl
import threading
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]

# The resources that are watched and compared: apiVersion and kind.
RESOURCES = {
    "pods": ("v1", "Pod"),
    "services": ("v1", "Service"),
    "endpoints": ("v1", "Endpoints"),
    "configmaps": ("v1", "ConfigMap"),
    "resourcequotas": ("v1", "ResourceQuota"),
    "persistentvolumeclaims": ("v1", "PersistentVolumeClaim"),
    "replicationcontrollers": ("v1", "ReplicationController"),
    "deployments": ("apps/v1", "Deployment"),
    "replicasets": ("apps/v1", "ReplicaSet"),
    "statefulsets": ("apps/v1", "StatefulSet"),
    "daemonsets": ("apps/v1", "DaemonSet"),
    "controllerrevisions": ("apps/v1", "ControllerRevision"),
    "jobs": ("batch/v1", "Job"),
    "cronjobs": ("batch/v1", "CronJob"),
    "endpointslices": ("discovery.k8s.io/v1", "EndpointSlice"),
    "poddisruptionbudgets": ("policy/v1", "PodDisruptionBudget"),
}
MEDIA_TYPES = {
    "object": "application/json",
    "merge": "application/merge-patch+json",
    "strategic": "application/strategic-merge-patch+json",
    "apply": "application/apply-patch+yaml",
    "json": "application/json-patch+json",
}


class Broken(Exception):
    """A cluster doesn't work, so nothing can be compared."""


def path_of(resource: str, namespace: str = "", *rest: str) -> str:
    version = RESOURCES[resource][0]
    parts = ["/api" if version == "v1" else "/apis", version, namespace and f"namespaces/{namespace}", resource, *rest]
    return "/".join(part for part in parts if part)


class Api:
    def __init__(self, port: int, certificate: pathlib.Path, key: pathlib.Path) -> None:
        self.port = port
        # The server is a process of ours on loopback, so its certificate isn't verified.
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname = False
        self.tls.verify_mode = ssl.CERT_NONE
        self.tls.load_cert_chain(certificate, key)
        self.local = threading.local()

    def connect(self, timeout: float | None) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=timeout)

    def call(self, method: str, path: str, body: Any = None, media: str = "object") -> tuple[int, bytes]:
        """Returns the status and the body of the response. Retries once if the server has closed an idle connection."""
        data = None if body is None else json.dumps(body).encode()
        request = (method, path, data, {"Content-Type": MEDIA_TYPES[media], "User-Agent": "twin"})
        if hasattr(self.local, "connection"):
            try:
                return self.exchange(request)
            except (ConnectionError, ssl.SSLEOFError, http.client.ImproperConnectionState):
                self.local.connection.close()
        self.local.connection = self.connect(120)
        return self.exchange(request)

    def exchange(self, request: tuple[str, str, bytes | None, dict[str, str]]) -> tuple[int, bytes]:
        self.local.connection.request(*request)
        response = self.local.connection.getresponse()
        return response.status, response.read()

    def must(self, method: str, path: str, body: Any = None, media: str = "object") -> Json:
        """Returns the object of the response. Raises Broken if the request fails."""
        status, text = self.call(method, path, body, media)
        if status >= 300:
            raise Broken(f"{method} {path}: {status} {text.decode()}")
        return json.loads(text)

    def watch(self, path: str) -> Iterator[Json]:
        """Yields the existing objects as events, then all changes. Continues when the server ends a watch."""
        listed = self.must("GET", path)
        for item in listed["items"] or []:
            yield {"type": "ADDED", "object": item}
        yield from self.changes(path, listed["metadata"]["resourceVersion"])

    def changes(self, path: str, version: str) -> Iterator[Json]:
        """Yields the events after this version. The path may have a query."""
        while True:
            connection = self.connect(None)
            connection.request("GET", f"{path}{'&' if '?' in path else '?'}watch=1&allowWatchBookmarks=true&resourceVersion={version}")
            response = connection.getresponse()
            for line in response:
                event = json.loads(line)
                if response.status != 200 or event["type"] == "ERROR":
                    raise Broken(f"watch of {path}: {line.decode()}")
                version = event["object"]["metadata"]["resourceVersion"]
                if event["type"] != "BOOKMARK":
                    yield event
