"""Plots the results for the manual: one bar for each metric that has a goal, or in which etcd is better."""
import html
import math

LEFT, WIDTH, RIGHT = 680, 400, 100
LINE, TOP, BOTTOM = 22, 86, 46
GOOD, BAD = "#2b7a4b", "#b3402a"


class Axis:
    """A logarithmic axis of ratios."""

    def __init__(self, lines):
        self.low = 10 ** math.floor(math.log10(min([line["ratio_min"] for line in lines] + [0.9])))
        self.high = 10 ** math.ceil(math.log10(max([line["ratio_max"] for line in lines] + [10])))

    def x(self, ratio):
        share = math.log10(min(max(ratio, self.low), self.high) / self.low) / math.log10(self.high / self.low)
        return LEFT + WIDTH * share

    def ticks(self):
        decade = self.low
        while decade <= self.high * 1.001:
            yield decade
            decade *= 10


def text(x, y, words, color="#222", anchor="start", size=12, bold=False):
    weight = ' font-weight="bold"' if bold else ""
    return (f'<text x="{x:.1f}" y="{y:.1f}" fill="{color}" text-anchor="{anchor}" font-size="{size}"{weight}>'
            f"{html.escape(words)}</text>")


def rule(x, top, bottom, color):
    return f'<line x1="{x:.1f}" y1="{top}" x2="{x:.1f}" y2="{bottom}" stroke="{color}"/>'


def bar(line, top, axis, number):
    middle = top + LINE / 2
    start, end = sorted((axis.x(1), axis.x(line["ratio"])))
    color = GOOD if line["ratio"] >= 1 else BAD
    return [f'<rect x="{start:.1f}" y="{top + 5}" width="{max(1.5, end - start):.1f}" height="{LINE - 10}" fill="{color}"/>',
            f'<line x1="{axis.x(line["ratio_min"]):.1f}" y1="{middle}" x2="{axis.x(line["ratio_max"]):.1f}" y2="{middle}" '
            'stroke="black"/>',
            text(LEFT + WIDTH + 24, middle + 4, f"{number(line['ratio'])} ×", color, bold=True)]


def labels(line, first_of_row, top):
    middle = top + LINE / 2 + 4
    parts = [text(LEFT - 14, middle, line["metric"], "#444", "end")]
    if first_of_row:
        parts.append(text(16, middle, line["work"]))
    return parts


def plot(all_lines, title, number):
    """Returns an SVG document. `number(value)` is the function of report.py."""
    lines = [line for line in all_lines if line["ratio"] is not None and (line["must"] is not None or line["ratio"] < 1)]
    axis = Axis(lines)
    bottom = TOP + LINE * len(lines)
    width = LEFT + WIDTH + RIGHT
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{bottom + BOTTOM}" '
             f'viewBox="0 0 {width} {bottom + BOTTOM}" font-family="DejaVu Sans, Helvetica, Arial, sans-serif">',
             '<rect width="100%" height="100%" fill="white"/>', text(16, 28, title, size=16, bold=True),
             text(16, 50, "How many times better Regent is: the median of the pairs, and their range. Red: etcd is better.", "#555")]
    shaded, previous = False, None
    bars = []
    for i, line in enumerate(lines):
        top = TOP + LINE * i
        first_of_row = line["row"] != previous
        shaded, previous = shaded != first_of_row, line["row"]
        if shaded:
            parts.append(f'<rect x="8" y="{top}" width="{width - 16}" height="{LINE}" fill="#f3f5f7"/>')
        bars += labels(line, first_of_row, top) + bar(line, top, axis, number)
    for tick in axis.ticks():
        parts += [rule(axis.x(tick), TOP, bottom, "#999" if tick == 1 else "#ddd"),
                  text(axis.x(tick), bottom + 18, f"{tick:g}", "#555", "middle"),
                  text(axis.x(tick), TOP - 8, f"{tick:g}", "#555", "middle")]
    return "\n".join(parts + bars + ["</svg>"])
