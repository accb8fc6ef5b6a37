"""Creates and ends credentials, and judges outcome 3 by presenting each ended one to the cluster again."""
import base64
import http.client
import json
import re
import socket
import ssl
from collections.abc import Callable
from dataclasses import dataclass

from cluster import Cluster
from lab import Failure, Machine, wait_for


@dataclass
class Credential:
    name: str  # as a restore lists it
    accepted: Callable[[], bool]
    end: Callable[[], object]
    ended_at: float = 0
    unknown_to_keys: bool = False  # the cluster was restored on new machines with keys that were saved before its end


def client_context() -> ssl.SSLContext:
    """Trusts any server, because the test replaces the CA."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def api_accepts(c: Cluster, token: str = "", context: ssl.SSLContext | None = None) -> bool:
    connection = http.client.HTTPSConnection(c.first.address, 6443, timeout=10, context=context or client_context())
    try:
        connection.request("GET", "/api", headers={"Authorization": f"Bearer {token}"} if token else {})
        status = connection.getresponse().status
    except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
        if context is None:
            raise
        return False  # the handshake has refused the certificate
    finally:
        connection.close()
    if status not in (200, 401, 403):
        raise Failure(f"the API answers with {status}")
    return status != 401


def bus_accepts(c: Cluster, user: str, password: str) -> bool:
    try:
        with socket.create_connection((c.first.address, 4223), timeout=10) as plain:
            plain.makefile("rb", buffering=0).readline()  # the server's description precedes the handshake
            with client_context().wrap_socket(plain) as connection:
                connection.sendall(f"CONNECT {json.dumps({'user': user, 'pass': password, 'verbose': False})}\r\nPING\r\n".encode())
                return connection.makefile("rb").readline().startswith(b"PONG")
    except ConnectionRefusedError:
        return False  # the port is closed until a token is created


def user(c: Cluster) -> Credential:
    name = f"ann{len(c.ended)}"
    c.kubus(f"user delete {name}", check=False)  # a restore can bring back an earlier one
    token = re.findall(r"token: *(\S+)", c.kubus(f"user create {name} --role view").out)[0].strip('"')
    return Credential(name, lambda: api_accepts(c, token), lambda: c.kubus(f"user delete {name}"))


def join_token(c: Cluster) -> Credential:
    token = re.findall(r"--token (\S+)", c.kubus("token create --ttl 2000h").out)[0]
    name = token.partition(".")[0]
    return Credential(name, lambda: api_accepts(c, token), lambda: c.kubus(f"token delete {name}"))


def administrator(c: Cluster, *commands: str) -> Credential:
    """Returns a copy of the administrator's present certificate, which these commands end."""
    kubeconfig, file = (c.first.state / "kubeconfig").read_text(), c.lab.work / "copy.pem"
    file.write_bytes(b"\n".join(map(base64.b64decode, re.findall(r'client-(?:certificate|key)-data"?: *"?([\w+/=]+)', kubeconfig))))
    context = client_context()
    context.load_cert_chain(file)
    return Credential("kubus-admin", lambda: api_accepts(c, context=context), lambda: [c.kubus(command) for command in commands])


def service_account(c: Cluster, *commands: str) -> Credential:
    token = c.first.run("kubectl", "create", "token", "default", "--duration", "2000h").out.strip()
    return Credential("serviceaccount/default", lambda: api_accepts(c, token), lambda: [c.kubus(command) for command in commands])


def removal(c: Cluster, machine: Machine, remove: Callable[[], object]) -> Callable[[], object]:
    """Returns `remove` with the check that it ends the machine's access, which works without the machine's disk. A member's keys stay valid, as the manual says."""
    if machine in c.peers:
        return remove
    login = json.loads((machine.state / f"credentials/kubelet:{machine.name}.json").read_text())
    return lambda: end(c, Credential(machine.name, lambda: bus_accepts(c, login["user"], login["password"]), remove))


def end(c: Cluster, credential: Credential) -> None:
    # A check that refuses everything would prove nothing.
    wait_for(f"the credential of {credential.name} doesn't work before its end", credential.accepted, 30)
    credential.end()
    wait_for(f"outcome 3: the credential of {credential.name} doesn't end", lambda: not credential.accepted(), 30)
    credential.ended_at, credential.unknown_to_keys = c.lab.now(), False
    if credential not in c.ended:
        c.ended.append(credential)


def end_and_replace(c: Cluster, create: Callable[[Cluster], Credential]) -> None:
    """Prefers a credential of an earlier step, because only one that is in a backup can return."""
    credential = c.granted[create]
    end(c, credential if credential.accepted() else create(c))
    c.granted[create] = create(c)


def end_listed(c: Cluster, output: str) -> None:
    """Ends again what a restore has revived and listed. That is permitted only if the saved keys were too old to prevent it."""
    for credential in c.ended:
        if credential.unknown_to_keys and re.search(rf"\b{re.escape(credential.name)}\b", output) and credential.accepted():
            end(c, credential)


def check(c: Cluster) -> None:
    if accepted := [credential.name for credential in c.ended if credential.accepted()]:
        raise Failure(f"outcome 3: credentials that were ended work again: {', '.join(accepted)}")
