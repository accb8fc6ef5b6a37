"""Receives the messages of Subscriptions, and appends what it decoded to DIR/<first word of the path>.

usage: targets_receiver.py PORT DIR
/hook verifies signatures with the key in DIR/key; /v1 decodes OTLP; /to/URL redirects; /gone answers 404; other paths take JSON.
"""

import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from standardwebhooks.webhooks import Webhook

folder = Path(sys.argv[2])


def log_lines(body: bytes) -> list[str]:
    lines = []
    for resource in ExportLogsServiceRequest.FromString(body).resource_logs:
        for record in resource.scope_logs[0].log_records:
            values = {a.key: a.value for a in record.attributes}
            changes = values["kubus.changes"].array_value.values if "kubus.changes" in values else []
            fields = [f"{f.key}={f.value.string_value or f.value.int_value}" for change in changes for f in change.kvlist_value.values]
            lines.append(" | ".join([record.severity_text, record.body.string_value, values["k8s.namespace.name"].string_value, *fields]))
    return lines


class Receiver(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        name = self.path.split("/")[1]
        if name == "to":
            return self.answer(307, {"Location": self.path.removeprefix("/to/")})
        if name == "gone":
            return self.answer(404, {})
        if name == "v1":
            lines = log_lines(body)
        elif name == "hook":
            event = Webhook((folder / "key").read_text()).verify(body, dict(self.headers))
            lines = [json.dumps(event["data"]["message"], ensure_ascii=False)]
        else:
            lines = [f"{json.dumps(json.loads(body), ensure_ascii=False)} authorization={self.headers['Authorization']}"]
        with (folder / name).open("a", encoding="utf-8") as out:
            out.writelines(f"{line}\n" for line in lines)
        return self.answer(200, {})

    def answer(self, status: int, headers: dict[str, str]) -> None:
        self.send_response(status)
        for name, value in {**headers, "Content-Length": "0"}.items():
            self.send_header(name, value)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


ThreadingHTTPServer(("", int(sys.argv[1])), Receiver).serve_forever()
