#!/usr/bin/env python3
"""A mock of the part of Hetzner's API that its cloud controller uses, on loopback. It has one network, and up to one load balancer.

usage: hetzner_api.py PORT DIR COMMAND…

DIR/servers/NAME has a server's private address and status, as "10.77.0.2 running". COMMAND runs haproxy as the load balancer.
Requests need the token in $HCLOUD_TOKEN.
"""
import json
import os
import signal
import subprocess
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

Json = dict[str, Any]
PUBLIC_ADDRESS = "203.0.113.10"
FREE_PRIVATE_ADDRESS = "10.77.0.100"
LOCATION = {"id": 1, "name": "fsn1", "network_zone": "eu-central"}
BALANCER_TYPE = {"id": 1, "name": "lb11", "max_targets": 25, "max_services": 5}
DONE = {"action": {"id": 1, "status": "success", "progress": 100}}


class Refusal(Exception):
    def __init__(self, status: int, code: str) -> None:
        self.status, self.code = status, code


def read_server(file: Path) -> Json:
    address, status = file.read_text().split()
    number = int(address.split(".")[-1])
    return {"id": number, "name": file.name, "status": status, "server_type": {"name": "cx23"}, "location": LOCATION,
            "public_net": {"ipv4": {"ip": f"198.51.100.{number}"}}, "private_net": [{"network": 1, "ip": address}]}


def haproxy_config(balancer: Json, servers: list[Json]) -> str:
    lines = ["global", "maxconn 100", "defaults", "timeout connect 1s", "timeout client 30s", "timeout server 30s"]
    targets = {target["server"]["id"] for target in balancer["targets"] if target["use_private_ip"]}
    for service in balancer["services"]:
        port, check = service["listen_port"], service["health_check"]
        lines += [f"listen port-{port}", f"bind {PUBLIC_ADDRESS}:{port}", "balance roundrobin"]
        if check["protocol"] == "http":
            lines.append(f"option httpchk GET {check['http']['path']}")
        options = f"source {balancer['private_net'][0]['ip']} check port {check['port']} inter 500"
        if service.get("proxyprotocol"):
            options += " send-proxy-v2 check-send-proxy"
        lines += [f"server {s['name']} {s['private_net'][0]['ip']}:{service['destination_port']} {options}" for s in servers if s["id"] in targets]
    return "\n".join([*lines, "listen stats", "mode http", "bind 127.0.0.1:8404", "stats uri /", ""])


def matches(item: Json, query: dict[str, str]) -> bool:
    if "label_selector" in query:
        key, value = query["label_selector"].split("=")
        return bool(item["labels"].get(key) == value)
    return bool(query.get("name", item["name"]) == item["name"])


class Cloud:
    def __init__(self, folder: Path, command: list[str]) -> None:
        self.folder, self.command = folder, command
        self.routes: list[Json] = []
        self.balancers: list[Json] = []
        self.haproxy: subprocess.Popen[bytes] | None = None
        self.config = ""

    def servers(self) -> list[Json]:
        return [read_server(file) for file in sorted(self.folder.glob("servers/*"))]

    def answer(self, request: list[str], query: dict[str, str], body: Json) -> Json | None:
        """Returns None if the object doesn't exist. `request` is the method and the parts of the path."""
        lists: dict[str, list[Json]] = {
            "servers": self.servers(), "locations": [LOCATION], "load_balancers": self.balancers, "load_balancer_types": [BALANCER_TYPE],
            "networks": [{"id": 1, "name": "kubus", "ip_range": "10.0.0.0/8", "routes": self.routes}]}
        match request:
            case ["GET", kind]:
                return {kind: [item for item in lists[kind] if matches(item, query)]}
            case ["GET", kind, number]:
                return next(({kind[:-1]: item} for item in lists[kind] if item["id"] == int(number)), None)
            case ["POST", "networks", "1", "actions", "add_route"]:
                self.routes.append(body)
            case ["POST", "networks", "1", "actions", "delete_route"]:
                self.routes.remove(body)
            case ["POST", "load_balancers"]:
                if self.balancers:
                    raise Refusal(403, "resource_limit_exceeded")
                self.balancers.append({
                    "id": 1, "name": body["name"], "labels": body["labels"], "location": LOCATION, "load_balancer_type": BALANCER_TYPE,
                    "public_net": {"enabled": True, "ipv4": {"ip": PUBLIC_ADDRESS}, "ipv6": {"ip": "2001:db8::10"}},
                    "algorithm": {"type": "round_robin"}, "private_net": [], "services": [], "targets": []})
                return {"load_balancer": self.balancers[0], **DONE}
            case ["PUT", "load_balancers", "1"]:
                self.balancers[0].update(body)
                return {"load_balancer": self.balancers[0]}
            case ["POST", "load_balancers", "1", "actions", action]:
                self.change_balancer(action, body)
            case ["DELETE", "load_balancers", "1"]:
                self.balancers.clear()
            case _:
                raise NotImplementedError(request)
        self.run_haproxy()
        return DONE

    def change_balancer(self, action: str, body: Json) -> None:
        balancer = self.balancers[0]
        match action:
            case "attach_to_network":
                if balancer["private_net"]:
                    raise Refusal(422, "load_balancer_already_attached")
                balancer["private_net"].append({"ip": FREE_PRIVATE_ADDRESS, **body})
            case "add_service":
                if any(s["listen_port"] == body["listen_port"] for s in balancer["services"]):
                    raise Refusal(422, "source_port_already_used")
                balancer["services"].append(body)
            case "update_service":
                next(s for s in balancer["services"] if s["listen_port"] == body["listen_port"]).update(body)
            case "add_target":
                balancer["targets"].append(body)
            case "remove_target":
                balancer["targets"] = [t for t in balancer["targets"] if t["server"]["id"] != body["server"]["id"]]
            case _:
                raise NotImplementedError(action)

    def run_haproxy(self) -> None:
        config = "".join(haproxy_config(balancer, self.servers()) for balancer in self.balancers)
        if config == self.config:
            return
        self.stop_haproxy()
        self.config = config
        if config:
            file = self.folder / "haproxy.cfg"
            file.write_text(config)
            self.haproxy = subprocess.Popen([*self.command, "-db", "-f", str(file)])

    def stop_haproxy(self) -> None:
        if self.haproxy:
            self.haproxy.kill()
            self.haproxy.wait()


class Handler(BaseHTTPRequestHandler):
    cloud: Cloud

    def serve(self) -> None:
        url = urlsplit(self.path)
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        try:
            if self.headers.get("Authorization") != f"Bearer {os.environ['HCLOUD_TOKEN']}":
                raise Refusal(401, "unauthorized")
            answer = self.cloud.answer([self.command, *url.path.removeprefix("/v1/").split("/")], dict(parse_qsl(url.query)), body)
            if not answer:
                raise Refusal(404, "not_found")
            self.reply(200, answer)
        except Refusal as refusal:
            self.reply(refusal.status, {"error": {"code": refusal.code, "message": refusal.code.replace("_", " ")}})

    def reply(self, status: int, answer: Json) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    do_GET = do_POST = do_PUT = do_DELETE = serve


if __name__ == "__main__":
    Handler.cloud = Cloud(Path(sys.argv[2]), sys.argv[3:])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
    finally:
        Handler.cloud.stop_haproxy()
