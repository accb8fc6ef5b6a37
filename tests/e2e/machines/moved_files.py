#!/usr/bin/env python3
"""usage: moved_files.py create|change|list DIRECTORY: files that are hard to copy, changes that are hard to notice, and all their properties."""
import hashlib
import os
import stat
import struct
import sys
from pathlib import Path

MEBIBYTE = 1 << 20
ACL = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in [(1, 7, -1), (2, 5, 4321), (4, 5, -1), (16, 5, -1), (32, 0, -1)])
CAPABILITY = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)


def create() -> None:
    for folder in ("folder", "swapped"):
        os.mkdir(folder)
    for name in ("same-time", "program", "linked", "parted", "equal", "deleted", "swapped/secret", "--odd \n*\udcff"):
        Path(name).write_bytes(os.urandom(5000))
    Path("table").write_bytes(os.urandom(4 * MEBIBYTE))
    with open("sparse", "wb") as file:
        file.seek(20 * MEBIBYTE)
        file.write(b"middle")
        file.truncate(40 * MEBIBYTE)
    for name in ("linked", "parted", "equal"):
        os.link(name, f"folder/{name}")
    os.symlink("/missing", "absolute")
    os.symlink("../../../../outside", "relative")
    os.mknod("pipe", stat.S_IFIFO | 0o640)
    os.mknod("socket", stat.S_IFSOCK | 0o600)
    for name in (".", "program", "absolute", "pipe"):
        os.lchown(name, 123456, 654321)
    os.chmod(".", 0o3775)
    os.chmod("program", 0o6750)
    os.setxattr("program", "security.capability", CAPABILITY)
    for name in ("table", "pipe"):
        os.setxattr(name, "system.posix_acl_access", ACL)
    os.setxattr("folder", "system.posix_acl_default", ACL)
    for key in ("user.kept", "user.removed", "trusted.kept", "user.rsync.%stat"):
        os.setxattr("table", key, b"\0value" * 20)


def change() -> None:
    for name in ("same-time", "program", "table", "sparse", "linked"):
        before = os.stat(name)
        with open(name, "r+b") as file:
            file.write(b"changed")
        os.utime(name, ns=(before.st_atime_ns, before.st_mtime_ns))
    os.setxattr("program", "security.capability", CAPABILITY)
    os.removexattr("table", "user.removed")
    for name in ("deleted", "folder/parted", "folder/equal"):
        os.unlink(name)
    Path("folder/parted").write_text("a file of its own")
    Path("folder/equal").write_bytes(Path("equal").read_bytes())
    os.rename("swapped", "renamed")
    os.symlink("../../../../outside", "swapped")


def describe(path: Path = Path(".")) -> None:
    file = path.lstat()
    attributes = {key: os.getxattr(path, key, follow_symlinks=False) for key in sorted(os.listxattr(path, follow_symlinks=False))}
    facts: list[object] = [str(path), oct(file.st_mode), file.st_uid, file.st_gid, file.st_mtime_ns, attributes]
    if stat.S_ISREG(file.st_mode):
        facts += [file.st_nlink, file.st_blocks * 512 // MEBIBYTE, hashlib.sha256(path.read_bytes()).hexdigest()]
    if stat.S_ISLNK(file.st_mode):
        facts.append(os.readlink(path))
    print(ascii(facts))
    for entry in sorted(path.iterdir()) if stat.S_ISDIR(file.st_mode) else []:
        describe(entry)


if __name__ == "__main__":
    os.chdir(sys.argv[2])
    if sys.argv[1] == "list":
        describe()
    else:
        {"create": create, "change": change}[sys.argv[1]]()
