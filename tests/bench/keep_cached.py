"""keep_cached.py DATA ROOT: locks the pages of DATA once they are cached, and the programs below ROOT at once.

Some virtual machines evict file pages although memory is free. That would empty the cache that the benchmark compares,
and a member's programs would then be read through its limited disk. rows_warm.py runs this in a container."""
import ctypes
import mmap
import os
import re
import sys
import time
from collections.abc import Iterator
from contextlib import suppress

PROGRAMS = ("/usr/bin", "/usr/local/bin", "/usr/lib/postgresql", "/usr/lib/x86_64-linux-gnu")
SMALLEST_BYTES, INTERVAL_S = 64 << 10, 0.2
MLOCK_ONFAULT, MADV_POPULATE_READ = 1, 22

libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.restype = ctypes.c_void_p


class Mapping:
    def __init__(self, path: str, size: int) -> None:
        with open(path, "rb") as file:
            self.address = libc.mmap(None, ctypes.c_size_t(size), mmap.PROT_READ, mmap.MAP_SHARED, file.fileno(), 0)
        self.size = size
        self.locked = bytes(-(-size // mmap.PAGESIZE))
        self.call("madvise", 0, size, mmap.MADV_RANDOM)  # no read-ahead
        if self.call("mlock2", 0, size, MLOCK_ONFAULT) != 0:
            sys.exit(f"could not lock {path}: {os.strerror(ctypes.get_errno())}")

    def call(self, name: str, offset: int, size: int, argument: object) -> int:
        return int(getattr(libc, name)(ctypes.c_void_p(self.address + offset), ctypes.c_size_t(size), argument))

    def lock_cached_pages(self) -> None:
        cached = ctypes.create_string_buffer(len(self.locked))
        self.call("mincore", 0, self.size, cached)
        new = (int.from_bytes(cached.raw) & ~int.from_bytes(self.locked)).to_bytes(len(self.locked))
        for run in re.finditer(b"\x01+", new):
            self.call("madvise", run.start() * mmap.PAGESIZE, len(run[0]) * mmap.PAGESIZE, MADV_POPULATE_READ)
        self.locked = cached.raw


def large_files(top: str) -> Iterator[tuple[str, os.stat_result]]:
    for directory, _, names in os.walk(top):
        for path in (os.path.join(directory, name) for name in names):
            with suppress(FileNotFoundError):
                if (status := os.lstat(path)).st_size > SMALLEST_BYTES:
                    yield path, status


def main() -> None:
    for top in PROGRAMS:
        for path, status in large_files(sys.argv[2] + top):
            Mapping(path, status.st_size).call("madvise", 0, status.st_size, MADV_POPULATE_READ)
    print("ready", flush=True)
    mappings: dict[int, Mapping] = {}
    while True:
        for path, status in large_files(sys.argv[1]):
            with suppress(FileNotFoundError):
                if status.st_ino not in mappings or mappings[status.st_ino].size < status.st_size - (1 << 20):
                    mappings[status.st_ino] = Mapping(path, status.st_size)
                mappings[status.st_ino].lock_cached_pages()
        time.sleep(INTERVAL_S)


if __name__ == "__main__":
    main()
