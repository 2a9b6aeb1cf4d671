/** A small line chart over time. Its legend holds the values as text. */
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import type { Tone } from './badge.tsx';
import { clockTime } from './format.ts';
import { Card } from './layout.tsx';
import { theme } from './theme.ts';
import './chart.css';

type Values = readonly (number | null)[];

/** Something that happened at a time, which is drawn as a vertical line. */
type Mark = { readonly time: number; readonly text: string; readonly tone: Tone };

export const DECIMAL = Array.from({ length: 10 }, (_, power) =>
  [1, 2, 3, 5].map((step) => step * 10 ** power),
).flat();
export const FRACTIONS = [0.1, 0.2, 0.5, ...DECIMAL];

/** `colour` selects one of the style sheet's colours. `absent` says why the newest value is missing. */
export type ChartLine = {
  readonly name: string;
  readonly colour: number;
  readonly values: Values;
  readonly absent?: string;
};

type ChartProps = {
  readonly title: string;
  /** What is measured, in a few words. */
  readonly about: string;
  /** In seconds since 1970. */
  readonly times: readonly number[];
  readonly lines: readonly ChartLine[];
  /** Newest first. */
  readonly marks?: readonly Mark[];
  readonly format: (value: number) => string;
  /** The steps that the vertical axis may use, in rising order. */
  readonly steps: number[];
};

const HEIGHT = 130;
const SPAN_MIN_SECONDS = 30;
const FONT = '11px system-ui, sans-serif';
const dark = matchMedia('(prefers-color-scheme: dark)');

/** Three labels fit at any width, and none of them is cut off at an edge. */
const TIME_AXIS: uPlot.Axis = {
  splits: (_, _axis, min, max) => [0.1, 0.5, 0.9].map((part) => min + part * (max - min)),
  values: (_, ticks) => ticks.map(clockTime),
};

/** A value between two gaps is part of no line, so it gets a dot. */
function isolated(plot: uPlot, series: number): number[] {
  const values = plot.data[series] as Values;
  const isKnown = (index: number) => typeof values[index] === 'number';
  return [...values.keys()].filter((index) => isKnown(index) && !isKnown(index - 1) && !isKnown(index + 1));
}

/** A canvas knows no CSS variables, so each drawing reads its colours from elements. */
function optionsFor({ lines, format, steps }: ChartProps, box: HTMLElement): uPlot.Options {
  const pickColour = (index: number) => () =>
    getComputedStyle(box.parentElement?.querySelectorAll('.swatch')[index] ?? box).color;
  const axis = { font: FONT, stroke: () => getComputedStyle(box).color, ticks: { show: false } };
  const grid = { width: 1, stroke: () => getComputedStyle(box).borderTopColor };
  // Two steps reach above the highest value, so that the labels are round and few.
  const top = (max: number | null) =>
    2 * (steps.find((step) => 2 * step >= (max ?? 0) * 1.05) ?? (max ?? 2) / 2);
  return {
    width: box.clientWidth,
    height: HEIGHT,
    padding: [8, 6, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    scales: {
      x: { range: ({ data: [times] }) => computeSpan(times[0] ?? 0, times[times.length - 1] ?? 0) },
      y: { range: (_, _min, max) => [0, top(max)] },
    },
    axes: [
      { ...axis, ...TIME_AXIS, size: 24, grid: { show: false } },
      {
        ...axis,
        size: 58,
        grid,
        splits: (_, _axis, _min, max) => [0, max / 2, max],
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [
      {},
      ...lines.map((_, index) => ({
        stroke: pickColour(index),
        width: 1.75,
        points: { show: false, filter: isolated, size: 4, fill: pickColour(index) },
      })),
    ],
  };
}

const computeSpan = (first: number, last: number): [number, number] => [
  Math.min(first, last - SPAN_MIN_SECONDS),
  last,
];

/** Keeps a plot in `box`, as wide as that is. `pointed` is the index of the sample under the pointer. */
function usePlot(props: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const [pointed, setPointed] = useState<number>();
  const data = [props.times, ...props.lines.map(({ values }) => values)] as uPlot.AlignedData;
  useEffect(() => {
    const element = box.current as HTMLElement;
    const hooks = { setCursor: [({ cursor }: uPlot) => setPointed(cursor.idx ?? undefined)] };
    const made = new uPlot({ ...optionsFor(props, element), hooks }, data, element);
    plot.current = made;
    const resizes = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    resizes.observe(element);
    const redraw = () => made.redraw(false);
    dark.addEventListener('change', redraw);
    return () => {
      dark.removeEventListener('change', redraw);
      resizes.disconnect();
      made.destroy();
    };
  }, [props.lines.length, theme.value]);
  useEffect(() => plot.current?.setData(data), [props.times]);
  return { box, pointed };
}

export function Chart(props: ChartProps) {
  const { title, about, times, lines, marks = [], format } = props;
  const { box, pointed } = usePlot(props);
  const index = pointed ?? times.length - 1;
  const [from, to] = computeSpan(times[0] ?? 0, times.at(-1) ?? 0);
  const known = lines.flatMap(({ values }) => values.filter((value) => value !== null));
  const summary =
    known.length === 0
      ? 'no values yet'
      : `between ${format(Math.min(...known))} and ${format(Math.max(...known))} since ${clockTime(times[0] ?? 0)}`;
  return (
    <Card
      title={title}
      aside={
        <span class="muted">{pointed === undefined ? about : `at ${clockTime(times[index] ?? 0)}`}</span>
      }
    >
      <div class="body chart">
        <div ref={box} class="plot" role="img" aria-label={`${title}: ${summary}`} />
        <div class="marks">
          {marks
            .filter(({ time }) => time >= from)
            .toReversed()
            .map(({ time, text, tone }) => (
              <span
                key={`${time} ${text}`}
                data-tone={tone}
                title={`${clockTime(time)} ${text}`}
                style={{ left: `${100 * Math.min(1, (time - from) / (to - from))}%` }}
              />
            ))}
        </div>
        <dl class="legend">
          {lines.map(({ name, colour, values, absent = '–' }) => {
            const value = values[index];
            return (
              <div key={name}>
                <dt>
                  <Swatch colour={colour} /> {name}
                </dt>
                <dd>{typeof value === 'number' ? format(value) : pointed === undefined ? absent : '–'}</dd>
              </div>
            );
          })}
        </dl>
      </div>
    </Card>
  );
}

/** The colours repeat after seven lines. A negative one stands for the whole cluster. */
export function Swatch({ colour }: { readonly colour: number }) {
  return <span class="swatch" data-colour={colour < 0 ? undefined : colour % 7} />;
}
