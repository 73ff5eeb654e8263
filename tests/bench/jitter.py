"""Links with jitter. A relay in user space works on kernels without netem, and never reorders."""
import asyncio
import contextlib
import os
import random
import threading

from regent_test.ports import free_ports

Queue = asyncio.Queue[tuple[float, bytes]]


class Relay:
    """Delays data in each direction by a random time from 0 to `jitter_seconds`, or until the data before it has left."""

    def __init__(self, jitter_seconds: float) -> None:
        self.jitter_seconds = jitter_seconds
        self.loop = asyncio.new_event_loop()
        self.connections: set[asyncio.Task[None] | None] = set()  # the loop holds only weak references
        threading.Thread(target=self.run, daemon=True).start()

    def port_for(self, target: int) -> int:
        """Returns a port on the loopback interface that leads to `target`."""
        [port] = free_ports(1)
        listen = asyncio.start_server(lambda reader, writer: self.connect(reader, writer, target), "127.0.0.1", port)
        asyncio.run_coroutine_threadsafe(listen, self.loop).result()
        return port

    def run(self) -> None:
        with contextlib.suppress(PermissionError):  # a network does not wait for the CPU of its hosts
            os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), -10)
        self.loop.run_forever()

    async def connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, target: int) -> None:
        self.connections.add(asyncio.current_task())
        with contextlib.suppress(OSError), contextlib.closing(writer):
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", target)
            there, back = Queue(), Queue()
            await asyncio.gather(self.receive(reader, there), self.deliver(there, far_writer),
                                 self.receive(far_reader, back), self.deliver(back, writer))
        self.connections.remove(asyncio.current_task())

    async def receive(self, reader: asyncio.StreamReader, queue: Queue) -> None:
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                queue.put_nowait((self.loop.time() + random.uniform(0, self.jitter_seconds), data))
        queue.put_nowait((0, b""))

    async def deliver(self, queue: Queue, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            while True:
                due, data = await queue.get()
                if not data or writer.is_closing():
                    return
                await asyncio.sleep(due - self.loop.time())
                writer.write(data)
