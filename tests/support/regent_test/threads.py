"""Work that goes on beside a test."""
import concurrent.futures
import contextlib


@contextlib.contextmanager
def beside(tasks, stopping):
    """Runs each task in a thread. The end of the block sets the event `stopping`, waits for them, and raises what they have raised."""
    with concurrent.futures.ThreadPoolExecutor(len(tasks)) as pool:
        running = [pool.submit(task) for task in tasks]
        try:
            yield
        finally:
            stopping.set()
        for task in running:
            task.result()
