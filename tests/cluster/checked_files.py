"""Writes the small files of a data directory. checked_file.h has their format."""
from pathlib import Path


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def write_checked(path, lines):
    content = "".join(line + "\n" for line in lines).encode()
    Path(path).write_bytes(content + f"checksum {crc32c(content):08x}\n".encode())
