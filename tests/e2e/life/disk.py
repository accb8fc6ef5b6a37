"""A machine's disk: ext4 in a loop file, so a power cut can drop the writes that weren't synced."""
import fcntl
import os
import struct
import subprocess
import time
from pathlib import Path

SIZE = 16 << 30  # the file is sparse
EXT4_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2


class Disk:
    """Is mounted at `folder` from its creation until `destroy`. No other mount namespace may have it while its methods run, except in `fail`."""

    def __init__(self, folder: Path):
        self.folder, self.file = folder, folder.with_suffix(".img")
        folder.mkdir()
        self.file.touch()
        os.truncate(self.file, SIZE)
        subprocess.run(["mkfs.ext4", "-q", "-m", "0", "-E", "lazy_itable_init,lazy_journal_init", self.file], check=True)
        self.mount()

    def mount(self) -> None:
        subprocess.run(["mount", "-o", "loop,discard,noinit_itable", self.file, self.folder], check=True)
        self.device = self.folder.stat().st_dev

    def is_attached(self) -> bool:
        try:
            return Path(f"/sys/dev/block/{os.major(self.device)}:{os.minor(self.device)}/loop/backing_file").read_text().strip() == str(self.file.resolve())
        except OSError:
            return False

    def unmount(self) -> None:
        """Waits for the end of the file system, because a new mount would otherwise get the old one with its cache."""
        subprocess.run(["umount", "--lazy", self.folder], check=True)
        deadline = time.monotonic() + 60
        while self.is_attached():
            if time.monotonic() > deadline:
                raise TimeoutError(f"{self.file} is still in use")
            time.sleep(0.02)

    def fail(self) -> None:
        """Stops the file system at once, without flushing its data or its journal. It works again after `unmount` and `mount`."""
        descriptor = os.open(self.folder, os.O_RDONLY)
        try:
            if os.fstat(descriptor).st_dev != self.device or not self.is_attached():
                raise RuntimeError(f"{self.folder} isn't the file system in {self.file}")
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        finally:
            os.close(descriptor)

    def destroy(self) -> None:
        self.unmount()
        self.file.unlink()
        self.folder.rmdir()
