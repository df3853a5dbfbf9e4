/** A small line chart of the last hour. Screen readers get a table with one row for every ten minutes. */

import { useState } from "preact/hooks";
import type { Data } from "../../api/client";
import { language } from "../../texts";
import { t } from "./texts";

export type Sample = Data<"/nacos/v3/console/core/cluster/samples">[number];

interface Line {
  name: string;
  /** Null where nothing happened: the line has a gap there. */
  value: (sample: Sample) => number | null;
}

interface ChartProps {
  title: string;
  samples: readonly Sample[];
  lines: readonly Line[];
  format: (value: number) => string;
  /** The top of the chart is a round number of these. */
  unit?: number;
}

const SPAN_MS_MIN = 300_000;
const STEP_MS = 600_000;
const GAP_MS = 45_000;
const WIDTH = 360;
const HEIGHT = 90;

export function Chart({ title, samples, lines, format, unit = 1 }: ChartProps) {
  const [pointed, setPointed] = useState<Sample>();
  const end = samples.at(-1)?.time ?? 0;
  const span = Math.max(SPAN_MS_MIN, end - (samples[0]?.time ?? end));
  const highest = Math.max(0, ...samples.flatMap((sample) => lines.map((line) => line.value(sample) ?? 0)));
  const top = unit * roundUp(highest / unit);
  const x = (sample: Sample) => WIDTH * (1 - (end - sample.time) / span);
  const shown = pointed ?? samples.at(-1);
  const point = (event: PointerEvent) => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    const time = end - span * (1 - (event.clientX - box.left) / box.width);
    const distance = (sample: Sample) => Math.abs(sample.time - time);
    setPointed(samples.reduce((best, sample) => (distance(sample) < distance(best) ? sample : best)));
  };

  return (
    <figure class="chart">
      <figcaption>
        <h3>{title}</h3>
        <span class="muted">{pointed ? clock(pointed.time) : ""}</span>
      </figcaption>
      <div class="legend" aria-hidden="true">
        {lines.map((line, index) => {
          const value = shown && line.value(shown);
          return (
            <span key={line.name}>
              <i class={`line-${index}`} />
              {lines.length > 1 && <span class="muted">{line.name}</span>}
              <b>{value === null || value === undefined ? "–" : format(value)}</b>
            </span>
          );
        })}
      </div>
      <div class="plot" aria-hidden="true">
        <small>{format(top)}</small>
        <svg
          viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
          preserveAspectRatio="none"
          onPointerMove={point}
          onPointerLeave={() => setPointed(undefined)}
        >
          <path class="grid" d={`M0 .5H${WIDTH}M0 ${HEIGHT / 2}H${WIDTH}M0 ${HEIGHT - 0.5}H${WIDTH}`} />
          {lines.map((line, index) => (
            <path key={line.name} class={`line-${index}`} d={draw(samples, line, x, top)} />
          ))}
          {pointed && <path class="cursor" d={`M${x(pointed)} 0V${HEIGHT}`} />}
        </svg>
        <div class="times">
          <small>{t("ago", { count: Math.round(span / 60_000) })}</small>
          <small>{t("now")}</small>
        </div>
      </div>
      <table class="visually-hidden">
        <caption>{title}</caption>
        <thead>
          <tr>
            <th scope="col">{t("time")}</th>
            {lines.map((line) => (
              <th key={line.name} scope="col">
                {line.name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {steps(samples).map((step) => (
            <tr key={step[0]?.time}>
              <th scope="row">{clock(step[0]?.time ?? 0)}</th>
              {lines.map((line) => (
                <td key={line.name}>{average(step, line, format)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </figure>
  );
}

function draw(samples: readonly Sample[], line: Line, x: (sample: Sample) => number, top: number): string {
  let path = "";
  let last: number | undefined;
  for (const sample of samples) {
    const value = line.value(sample);
    if (value === null) continue;
    const isNew = last === undefined || sample.time - last > GAP_MS;
    const place = `${x(sample).toFixed(1)} ${((HEIGHT - 1) * (1 - value / top) + 0.5).toFixed(1)}`;
    path += isNew ? `M${place}h.1` : `L${place}`; // a lone value is a dot
    last = sample.time;
  }
  return path;
}

/** Return the next of 1, 2, 5, 10, 20, 50, …, so that the top of a chart seldom moves. */
function roundUp(value: number): number {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find((each) => each * power >= value) ?? 10);
}

function steps(samples: readonly Sample[]): Sample[][] {
  const found = new Map<number, Sample[]>();
  for (const sample of samples) {
    const step = Math.floor(sample.time / STEP_MS);
    found.set(step, [...(found.get(step) ?? []), sample]);
  }
  return [...found.values()];
}

function average(samples: readonly Sample[], line: Line, format: (value: number) => string): string {
  const values = samples.map(line.value).filter((value) => value !== null);
  return values.length ? format(values.reduce((sum, value) => sum + value, 0) / values.length) : "–";
}

function clock(ms: number): string {
  return new Date(ms).toLocaleTimeString(language.value, { timeStyle: "medium" });
}
