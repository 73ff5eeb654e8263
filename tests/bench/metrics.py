"""A metric of a row: how to read it from a result, which direction is better, and the goals."""


class Metric:
    """`better` is "higher" or "lower". The ratio to etcd is always above 1 if regent is better. `must` and `bold` are
    goals for this ratio. With `own`, they are goals for regent's own value, which compares regent with itself.
    A `summed` metric is the sum of all pairs instead of their median, and has no ratio."""

    def __init__(self, name, unit, better, must, bold, read, own=False, summed=False):
        self.name, self.unit, self.better, self.must, self.bold = name, unit, better, must, bold
        self.read, self.own, self.summed = read, own, summed

    def ratio(self, etcd, regent):
        low = 1e-9
        return max(regent, low) / max(etcd, low) if self.better == "higher" else max(etcd, low) / max(regent, low)


def path(*names):
    def read(result):
        for name in names:
            result = result[name]
        return result
    return read


def scaled(factor, *names):
    return lambda result: path(*names)(result) * factor


def rate(must=None, bold=None):
    return Metric("rate", "op/s", "higher", must, bold, path("operations_per_second"))


def cpu(must=None, bold=None):
    return Metric("server CPU", "µs/op", "lower", must, bold, path("server_cpu_us_per_operation"))


def latency(percentile, must=None, bold=None, of="latency_us", name=None):
    return Metric(name or percentile, "µs", "lower", must, bold, path(of, percentile))


def failed_requests() -> Metric:
    return Metric("failed requests", "in all runs", "lower", 0, None, path("failed"), own=True, summed=True)


def lower(name, unit, must, bold, read):
    return Metric(name, unit, "lower", must, bold, read)


def higher(name, unit, must, bold, read):
    return Metric(name, unit, "higher", must, bold, read)


def at_most(name, must, bold, read):
    """Compares regent with itself; below 1 is better."""
    return Metric(name, "×", "lower", must, bold, read, own=True)


def at_least(name, must, bold, read):
    """Compares regent with itself; above 1 is better."""
    return Metric(name, "×", "higher", must, bold, read, own=True)
