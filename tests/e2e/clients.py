"""Tests the cluster of $KUBECONFIG with Kubernetes' Python client. Needs the Pod `tool` and the account `reader`."""
import base64
import hashlib
import json
import os
import ssl
import urllib.request

import websocket
from kubernetes import client, config
from kubernetes.stream import portforward, stream

config.load_kube_config(os.environ["KUBECONFIG"])
core = client.CoreV1Api()
settings = client.Configuration.get_default_copy()


def execute(command, **options):
    return stream(core.connect_get_namespaced_pod_exec, "tool", "default", command=command, stdout=True, stderr=True, tty=False, **options)


def connect(path, protocols, certificate=True):
    """Opens a WebSocket like other clients; without a certificate, like a browser."""
    tls = {"ca_certs": settings.ssl_ca_cert}
    if certificate:
        tls.update(certfile=settings.cert_file, keyfile=settings.key_file)
    return websocket.create_connection(settings.host.replace("https", "wss") + path, sslopt=tls, subprotocols=protocols, timeout=20)


print("a long command")
assert execute(["sh", "-c", "%9000s echo done" % ""], stdin=False) == "done\n"

print("two megabytes of input in one message")
run = execute(["sh", "-c", "head -c 2000000 | md5sum"], stdin=True, _preload_content=False)
run.write_stdin("x" * 2_000_000)
run.run_forever(timeout=60)
answer = run.read_stdout()
assert answer.split()[0] == hashlib.md5(b"x" * 2_000_000).hexdigest(), answer
assert run.returncode == 0

print("subprotocols of exec and logs")
path = "/api/v1/namespaces/default/pods/tool/"
for protocol in (None, "channel.k8s.io", "base64.channel.k8s.io"):
    socket = connect(path + "exec?command=echo&command=hello&stdout=1", [protocol] if protocol else [])
    expected = b"1" + base64.b64encode(b"hello\n") if protocol and "base64" in protocol else b"\1hello\n"
    messages = [message if isinstance(message, bytes) else message.encode() for message in (socket.recv(), socket.recv())]
    assert messages == [expected[:1], expected], (protocol, messages)
for protocol in (None, "binary.k8s.io", "base64.binary.k8s.io"):
    message = connect(path + "log", [protocol] if protocol else []).recv()
    text = base64.b64decode(message) if protocol and "base64" in protocol else message
    assert text == b"tool is up\n", (protocol, message)

print("a watch, with a bearer token as a subprotocol")
token = core.create_namespaced_service_account_token("reader", "default", client.AuthenticationV1TokenRequest(
    spec=client.V1TokenRequestSpec(audiences=[]))).status.token
bearer = "base64url.bearer.authorization.k8s.io." + base64.urlsafe_b64encode(token.encode()).decode().rstrip("=")
socket = connect("/api/v1/namespaces/default/pods?watch=true", [bearer, "mine"], certificate=False)
assert socket.getsubprotocol() == "mine"
event = json.loads(socket.recv())
assert event["type"] == "ADDED" and event["object"]["metadata"]["name"] == "tool", event

print("the token names the published key")
header = json.loads(base64.urlsafe_b64decode(token.split(".")[0] + "=="))
tls = ssl.create_default_context(cafile=settings.ssl_ca_cert)
tls.load_cert_chain(settings.cert_file, settings.key_file)
get = lambda url: json.load(urllib.request.urlopen(url, context=tls, timeout=20))
keys = get(get(settings.host + "/.well-known/openid-configuration")["jwks_uri"])["keys"]
assert [key["kid"] for key in keys] == [header["kid"]]

print("a forwarded port")
forward = portforward(core.connect_get_namespaced_pod_portforward, "tool", "default", ports="8080")
socket = forward.socket(8080)
socket.settimeout(20)
socket.sendall(b"GET / HTTP/1.0\r\n\r\n")
assert socket.recv(4096).startswith(b"HTTP/1."), forward.error(8080)
