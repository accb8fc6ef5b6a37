"""The file that `kubus user create` writes, and the subjects that follow from it."""
import json
import os
import re
import ssl

from .errors import Error


def _escape(match: re.Match[str]) -> str:
    return "".join(f"%{byte:02X}" for byte in match[0].encode())


def tokens(*texts: str) -> str:
    """Joins the texts to a part of a subject."""
    return ".".join("%5F" if text == "_" else re.sub(r"[\x00-\x20\x7f*>%/]", _escape, text).replace(".", "/") or "_" for text in texts)


class Credentials:
    def __init__(self, path: str | os.PathLike[str], replay: str | None = None) -> None:
        # `kubus replay --run` sets the variable, so a program needs no change to be tested.
        if played := os.environ.get("KUBUS_REPLAY_CREDENTIALS"):
            path, replay = played, None
        try:
            with open(path, encoding="utf-8") as file:
                given = json.load(file)
            cluster, actor = given["cluster"], given["actor"]
            self.servers: list[str] = given.get("tlsServers") or given["servers"]
            if not self.servers or not isinstance(self.servers, list):
                raise ValueError("it lists no servers")
            self.user: str | None = given.get("user")
            self.password: str | None = given.get("password")
            self.tls: ssl.SSLContext | None = None
            # Not create_default_context(), which would trust the system's authorities if the certificate is empty.
            if given.get("tlsServers") or given.get("ca"):
                self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                if given.get("tlsServers"):
                    self.tls.load_verify_locations(cadata=given["caCertificate"])
                else:
                    self.tls.load_verify_locations(cafile=given["ca"])
                if given.get("cert"):
                    self.tls.load_cert_chain(given["cert"], given["key"])
            name = replay or cluster.removeprefix("replay.")
            self.prefix = "kubus." + (tokens("replay", name) if replay or name != cluster else tokens(cluster))
            self.replay: str = name if replay or played else ""  # if set, feeds end with it and keep no position
            self.actor = re.sub(r"[^A-Za-z0-9:@-]", _escape, actor)
        except KeyError as missing:
            raise Error("BadRequest", f"the credentials {path} lack {missing}") from None
        except (OSError, ValueError, TypeError, AttributeError) as problem:
            raise Error("BadRequest", f"cannot read the credentials {path}: {problem}") from None
