"""Client latency through a switchover, as SVG."""
import math
from itertools import pairwise

STEP, BEFORE, AFTER = 0.1, 2, 12   # seconds of one point, and around the request
WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 820, 380, 64, 20, 64, 48
LOWEST, HIGHEST = 0.001, 10        # seconds, on a logarithmic axis
COLOURS = ["#0072b2", "#009e73", "#d55e00"]


def waits(ended, since):
    """[[seconds after `since`, longest wait]] for each STEP: the time to a commit from the one before it."""
    longest = {}
    for before, at in pairwise(ended):
        step = math.floor((before - since) / STEP)
        longest[step] = max(longest.get(step, 0), at - before)
    return [[round(step * STEP, 2), round(wait, 4)] for step, wait in sorted(longest.items())
            if -BEFORE <= step * STEP <= AFTER]


def x_of(seconds):
    return round(LEFT + (seconds + BEFORE) / (BEFORE + AFTER) * (WIDTH - LEFT - RIGHT), 1)


def y_of(wait):
    part = math.log10(min(max(wait, LOWEST), HIGHEST) / LOWEST) / math.log10(HIGHEST / LOWEST)
    return round(HEIGHT - BOTTOM - part * (HEIGHT - TOP - BOTTOM), 1)


def text(x, y, words, anchor="middle", more='fill="#333"'):
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}" {more}>{words}</text>'


def axes():
    parts = []
    for wait, words in ((0.001, "1 ms"), (0.01, "10 ms"), (0.1, "0.1 s"), (1, "1 s"), (10, "10 s")):
        parts += [f'<path d="M{LEFT} {y_of(wait)}H{WIDTH - RIGHT}" stroke="#ddd"/>',
                  text(LEFT - 8, y_of(wait) + 4, words, "end")]
    parts += [text(x_of(second), HEIGHT - BOTTOM + 18, second) for second in range(-BEFORE, AFTER + 1, 2)]
    return parts + [f'<path d="M{x_of(0)} {TOP}V{HEIGHT - BOTTOM}" stroke="#888" stroke-dasharray="4 4"/>',
                    text((LEFT + WIDTH - RIGHT) / 2, HEIGHT - 10, "seconds after the switchover request")]


def line(points, colour):
    """A wait is drawn for as long as it lasted."""
    spans = pairwise([*points, [AFTER, 0]])
    corners = [f"{x_of(x)},{y_of(wait)}" for (at, wait), (until, _) in spans for x in (at, until)]
    return f'<polyline points="{" ".join(corners)}" fill="none" stroke="{colour}" stroke-width="1.6"/>'


def draw(title, series):
    """`series`: {name: what waits() returned}."""
    parts = [text(LEFT, 22, title, "start", 'fill="#111" font-size="15"'), *axes()]
    for number, (name, points) in enumerate(series.items()):
        colour, longest = COLOURS[number], max(wait for _, wait in points)
        parts += [line(points, colour),
                  text(LEFT + 250 * number, 46, f"{name}: up to {longest:.2f} s", "start",
                       f'fill="{colour}" font-weight="bold"')]
    return (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" width="{WIDTH}" height="{HEIGHT}" '
            f'font-family="sans-serif" font-size="13">\n<title>{title}</title>\n'
            '<rect width="100%" height="100%" fill="#fff"/>\n' + "\n".join(parts) + "\n</svg>\n")
