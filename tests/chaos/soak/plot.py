"""Draws the samples of a soak."""

from pathlib import Path

from matplotlib import rc_context
from matplotlib.figure import Figure

from chaos.soak.needs import Sample


def plot(samples: list[Sample], file: Path) -> None:
    figure = Figure(figsize=(12, 10), layout="constrained")
    figure.supxlabel("minutes of the watch")
    minutes, *columns = zip(*samples, strict=True)
    for place, values in enumerate(columns, 1):
        axes = figure.add_subplot(5, 3, place)
        axes.plot(minutes, values, linewidth=1)
        axes.set(title=Sample._fields[place], ylim=(0, 1.1 * max(*values, 1)))
    with rc_context({"svg.fonttype": "none"}):
        figure.savefig(file)
