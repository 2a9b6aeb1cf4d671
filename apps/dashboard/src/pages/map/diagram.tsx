import type { ServiceSummary } from '@muster/contract';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Tone } from '../../ui/badge.tsx';
import { count, number } from '../../ui/format.ts';
import { href } from '../../ui/location.ts';
import { toneOfService } from '../services/condition.ts';
import type { Edge, Graph, Node } from './graph.ts';
import { type Box, type Line, layOut, NODE_HEIGHT } from './layout.ts';

/** Returns a service's summary, or `undefined` if it has no instance. */
export type FindSummary = (name: string) => ServiceSummary | undefined;

const NAME_CHARS_MAX = 26;
const WIDTH_MIN = 164;
/** The room in a node besides its name. */
const PADDING = 64;
/** In a narrower frame, calls go from top to bottom. */
const NARROW = 640;
/** A larger picture shrinks to this scale, and then scrolls. */
const SCALE_MIN = 0.72;
const SCALE_MAX = 1.15;
const SCROLL_BAR = 16;

const shortened = (name: string): string =>
  name.length > NAME_CHARS_MAX ? `${name.slice(0, 15)}…${name.slice(-10)}` : name;

function measureNode({ name }: Node): number {
  const context = new OffscreenCanvas(1, 1).getContext('2d') as OffscreenCanvasRenderingContext2D;
  context.font = `600 14px ${getComputedStyle(document.body).fontFamily}`;
  return Math.max(WIDTH_MIN, Math.ceil(context.measureText(shortened(name)).width) + PADDING);
}

export function describeState(
  { kind, name }: Node,
  findSummary: FindSummary,
): { readonly tone: Tone; readonly text: string } {
  if (kind === 'program') return { tone: 'neutral', text: 'program' };
  if (kind === 'unnamed') return { tone: 'neutral', text: 'no name is known' };
  if (kind === 'any') return { tone: 'neutral', text: 'all are followed' };
  const summary = findSummary(name);
  if (summary === undefined) return { tone: 'bad', text: 'no instance' };
  const warnings = summary.serving === summary.instances && summary.health.warning;
  if (warnings) return { tone: 'warn', text: `${number(warnings)} of ${number(summary.instances)} warning` };
  return {
    tone: toneOfService(summary),
    text: `${number(summary.serving)} of ${number(summary.instances)} serving`,
  };
}

/** Measures the width of an element. It does not depend on a scroll bar, which the picture's size could switch on and off. */
function useRoom() {
  const frame = useRef<HTMLDivElement>(null);
  const [room, setRoom] = useState(0);
  useLayoutEffect(() => {
    const element = frame.current as HTMLDivElement;
    const measure = () => setRoom(element.offsetWidth - SCROLL_BAR);
    const observer = new ResizeObserver(() => requestAnimationFrame(measure));
    observer.observe(element);
    measure();
    return () => observer.disconnect();
  }, []);
  return [frame, room] as const;
}

type Props = { readonly graph: Graph; readonly findSummary: FindSummary; readonly focus: string | undefined };

export function Diagram({ graph, findSummary, focus }: Props) {
  const [frame, room] = useRoom();
  const [active, setActive] = useState<string>();
  const shape = JSON.stringify([graph.nodes, graph.edges.map(({ id }) => id)]);
  const layout = useMemo(
    () => (room > 0 ? fitting(graph, room) : undefined),
    [shape, room > 0, room < NARROW],
  );
  const scale = layout ? Math.max(SCALE_MIN, Math.min(SCALE_MAX, room / layout.width)) : 1;
  useLayoutEffect(() => {
    const [element, box] = [frame.current, layout?.boxes.get(`service ${focus}`)];
    if (element && box)
      element.scrollTo(scale * (box.x + box.width / 2) - room / 2, scale * box.y - element.clientHeight / 2);
  }, [focus, layout === undefined, room < NARROW]);
  const near = graph.edges.filter(({ from, to }) => from.id === active || to.id === active);
  const isFaint = (id: string) =>
    near.length > 0 && !near.some((edge) => [edge.id, edge.from.id, edge.to.id].includes(id));
  return (
    <div class="diagram" ref={frame}>
      {layout && (
        <svg
          width={scale * layout.width}
          height={scale * layout.height}
          viewBox={`0 0 ${layout.width} ${layout.height}`}
          aria-label="Map of the calls. The table below lists them too."
        >
          <marker
            id="arrow"
            viewBox="0 0 10 10"
            refX="8"
            refY="5"
            markerWidth="9"
            markerHeight="9"
            markerUnits="userSpaceOnUse"
            orient="auto"
          >
            <path d="M0 0.5L10 5L0 9.5z" />
          </marker>
          {graph.edges.map((edge) => (
            <Arrow
              key={edge.id}
              edge={edge}
              line={layout.lines.get(edge.id) as Line}
              findSummary={findSummary}
              isFaint={isFaint(edge.id)}
            />
          ))}
          {graph.nodes.map((node) => (
            <Tile
              key={node.id}
              node={node}
              box={layout.boxes.get(node.id) as Box}
              findSummary={findSummary}
              isFocus={node.kind === 'service' && node.name === focus}
              isFaint={isFaint(node.id)}
              onActive={setActive}
            />
          ))}
        </svg>
      )}
    </div>
  );
}

/** In a narrow frame it takes the direction that needs less width. */
function fitting(graph: Graph, room: number) {
  const horizontal = layOut(graph, measureNode, false);
  if (room >= NARROW) return horizontal;
  const vertical = layOut(graph, measureNode, true);
  return vertical.width < horizontal.width ? vertical : horizontal;
}

type ArrowProps = {
  readonly edge: Edge;
  readonly line: Line;
  readonly findSummary: FindSummary;
  readonly isFaint: boolean;
};

function Arrow({ edge: { from, to, clients }, line, findSummary, isFaint }: ArrowProps) {
  const isBroken = to.kind === 'service' && !findSummary(to.name)?.serving;
  const width = 12 + 7 * number(clients).length;
  return (
    <g class="edge" data-broken={isBroken || undefined} data-faint={isFaint || undefined}>
      <title>{`${from.name} calls ${to.name} from ${count(clients, 'client')}`}</title>
      <path d={line.path} marker-end="url(#arrow)" />
      <g transform={`translate(${line.label.x} ${line.label.y})`}>
        <rect x={-width / 2} y="-9" width={width} height="18" rx="9" />
        <text y="4">{number(clients)}</text>
      </g>
    </g>
  );
}

type TileProps = {
  readonly node: Node;
  readonly box: Box;
  readonly findSummary: FindSummary;
  readonly isFocus: boolean;
  readonly isFaint: boolean;
  onActive(id: string | undefined): void;
};

function Tile({ node, box: { x, y, width }, findSummary, isFocus, isFaint, onActive }: TileProps) {
  const { tone, text } = describeState(node, findSummary);
  const [enter, leave] = [() => onActive(node.id), () => onActive(undefined)];
  const isService = node.kind === 'service';
  const left = isService ? 28 : 14;
  const body = (
    <>
      <rect width={width} height={NODE_HEIGHT} rx="9" />
      {isService && <circle class="dot" cx="16" cy="18" r="4" />}
      <text class="name" x={left} y="23">
        {shortened(node.name)}
      </text>{' '}
      <text class="state" x={left} y="40">
        {text}
      </text>
    </>
  );
  return (
    <g
      class="tile"
      transform={`translate(${x} ${y})`}
      data-kind={node.kind}
      data-tone={tone}
      data-focus={isFocus || undefined}
      data-faint={isFaint || undefined}
      onPointerEnter={enter}
      onPointerLeave={leave}
      onFocusIn={enter}
      onFocusOut={leave}
    >
      <title>{node.name}</title>
      {isService ? <a href={href(['services', node.name])}>{body}</a> : body}
      {isService && !isFocus && (
        <a class="zoom" href={href(['map'], { service: node.name })}>
          <title>{`Focus on ${node.name}`}</title>
          <rect x={width - 30} y="4" width="26" height="26" rx="6" />
          <path d={`M${width - 23} 15v-4h4m4 0h4v4m0 4v4h-4m-4 0h-4v-4`} />
        </a>
      )}
    </g>
  );
}
