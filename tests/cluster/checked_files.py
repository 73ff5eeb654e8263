"""Reads and writes the small files of a data directory. checked_file.h has their format."""
from pathlib import Path


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def read_checked(path):
    """Returns the lines, or None if the file is missing or damaged."""
    try:
        content, _, checksum = Path(path).read_bytes().rpartition(b"checksum ")
    except FileNotFoundError:
        return None
    return content.decode().splitlines() if checksum == f"{crc32c(content):08x}\n".encode() else None


def write_checked(path, lines):
    content = "".join(line + "\n" for line in lines).encode()
    Path(path).write_bytes(content + f"checksum {crc32c(content):08x}\n".encode())
