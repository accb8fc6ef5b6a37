"""Pushes the image in an archive to a registry on loopback. usage: push.py ARCHIVE PORT NAME TAG [USER:PASSWORD]"""
import base64
import hashlib
import json
import sys
import tarfile
import urllib.request


def push(archive, port, name, tag, login=""):
    base = f"http://127.0.0.1:{port}"
    tar = tarfile.open(archive)

    def call(method, url, data, kind="application/octet-stream"):
        request = urllib.request.Request(url, data=data, method=method, headers={"Content-Type": kind})
        if login:
            request.add_header("Authorization", "Basic " + base64.b64encode(login.encode()).decode())
        return urllib.request.urlopen(request)

    def read(digest):
        return tar.extractfile("blobs/" + digest.replace(":", "/")).read()

    manifest = json.load(tar.extractfile("index.json"))["manifests"][0]
    parts = json.loads(read(manifest["digest"]))
    # A configuration of its own gives each name an image of its own.
    config = json.dumps({**json.loads(read(parts["config"]["digest"])), "author": name + tag}).encode()
    changed = "sha256:" + hashlib.sha256(config).hexdigest()
    parts["config"].update(digest=changed, size=len(config))
    body = json.dumps(parts).encode()
    for part in parts["layers"] + [parts["config"]]:
        where = call("POST", f"{base}/v2/{name}/blobs/uploads/", b"").headers["Location"]
        where = where if where.startswith("http") else base + where
        data = config if part["digest"] == changed else read(part["digest"])
        call("PUT", where + ("&" if "?" in where else "?") + "digest=" + part["digest"], data)
    call("PUT", f"{base}/v2/{name}/manifests/{tag}", body, parts.get("mediaType", manifest["mediaType"]))


push(*sys.argv[1:])
