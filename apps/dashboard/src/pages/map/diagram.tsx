import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { count, percent, rounded } from '../../ui/format.ts';
import { href } from '../../ui/location.ts';
import { needsAttention } from '../services/trouble.ts';
import type { Edge, Graph, GraphNode } from './graph.ts';
import { type Box, type EdgeLine, layOut, type MapLayout, NODE_HEIGHT } from './layout.ts';
import type { GetState } from './state.ts';
import { Viewport } from './viewport.ts';

const NAME_CHARS_MAX = 26;
const STATE_CHARS_MAX = 22;
const WIDTH_MIN = 164;
/** The room in a node besides its name. */
const PADDING = 64;
/** In a narrower frame, calls go from top to bottom. */
const NARROW = 640;
/** The frame of a low picture shrinks to this, so that the table comes into sight. */
const HEIGHT_MIN = 320;

const shortened = (name: string): string =>
  name.length > NAME_CHARS_MAX ? `${name.slice(0, 15)}…${name.slice(-10)}` : name;

function measureNode({ name }: GraphNode): number {
  const context = new OffscreenCanvas(1, 1).getContext('2d') as OffscreenCanvasRenderingContext2D;
  context.font = `600 14px ${getComputedStyle(document.body).fontFamily}`;
  return Math.max(WIDTH_MIN, Math.ceil(context.measureText(shortened(name)).width) + PADDING);
}

/** `frame` is for the `<svg>`, whose first group is the picture that moves. */
function useViewport() {
  const frame = useRef<SVGSVGElement>(null);
  const [state, setState] = useState<{ viewport: Viewport; width: number; height: number }>();
  useLayoutEffect(() => {
    const element = frame.current as SVGSVGElement;
    const viewport = new Viewport(element, element.querySelector('g') as SVGGElement);
    const observer = new ResizeObserver(() =>
      setState({ viewport, width: element.clientWidth, height: element.clientHeight }),
    );
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return { frame, ...state };
}

type Props = {
  readonly graph: Graph;
  readonly getState: GetState;
  readonly focus: string | undefined;
  /** The worst comes first. */
  readonly troubled: readonly GraphNode[];
};

export function Diagram({ graph, getState, focus, troubled }: Props) {
  const { frame, viewport, width = 0, height } = useViewport();
  const shape = JSON.stringify([graph.nodes, graph.edges.map(({ id }) => id)]);
  const layout = useMemo(() => viewport && fitting(graph, width), [shape, viewport, width < NARROW]);
  useLayoutEffect(() => layout && viewport?.frame(layout), [layout, width, height]);
  const show = ({ id }: GraphNode) => viewport?.show(layout?.boxes.get(id) as Box);
  const onKeyDown = (event: KeyboardEvent) => {
    if (!event.ctrlKey && !event.metaKey && !event.altKey && viewport?.press(event.key))
      event.preventDefault();
  };
  const button = (key: string, text: string, label?: string) => (
    <button type="button" aria-label={label} aria-keyshortcuts={key} onClick={() => viewport?.press(key)}>
      {text}
    </button>
  );
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: the keys come from the buttons and links within
    <div class="diagram" onKeyDown={onKeyDown}>
      <div class="troubles">
        {troubled.map((node) => (
          <button key={node.id} type="button" data-tone={getState(node).tone} onClick={() => show(node)}>
            <strong>{shortened(node.name)}</strong> {getState(node).text}
          </button>
        ))}
      </div>
      <div class="controls">
        {button('-', '−', 'Zoom out')}
        {button('+', '+', 'Zoom in')}
        {button('0', 'Fit all')}
      </div>
      <svg
        ref={frame}
        style={{ maxHeight: layout && `${Math.max(HEIGHT_MIN, 1.2 * layout.height)}px` }}
        tabindex={-1}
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
        <g>
          {layout && <Picture graph={graph} layout={layout} getState={getState} focus={focus} onTab={show} />}
        </g>
      </svg>
    </div>
  );
}

type PictureProps = Omit<Props, 'troubled'> & { readonly layout: MapLayout; onTab(node: GraphNode): void };

function Picture({ graph: { nodes, edges }, layout, getState, focus, onTab }: PictureProps) {
  const [active, setActive] = useState<string>();
  const near = edges.filter(({ from, to }) => from.id === active || to.id === active);
  const isFaint = (id: string) =>
    near.length > 0 && !near.some((edge) => [edge.id, edge.from.id, edge.to.id].includes(id));
  // What comes later is drawn on top: failures over other arrows, and labels over all.
  const arrows = edges
    .map((edge) => {
      // Callers avoid what fails, which keeps the errors on their arrows low.
      const called = getState(edge.to);
      return {
        edge,
        'data-tone': edge.traffic?.failingShare ? 'bad' : needsAttention(called) ? called.tone : undefined,
        'data-broken': called.isDead || undefined,
        'data-faint': isFaint(edge.id) || undefined,
      };
    })
    .sort((a, b) => Number(!b['data-tone']) - Number(!a['data-tone']));
  return (
    <>
      {[Curve, Label].map((Part) =>
        arrows.map(({ edge, ...data }) => (
          <g key={edge.id} class="edge" {...data}>
            <title>{`${edge.from.name} calls ${edge.to.name} from ${count(edge.clients, 'client')}`}</title>
            <Part edge={edge} line={layout.lines.get(edge.id) as EdgeLine} />
          </g>
        )),
      )}
      {nodes.map((node) => (
        <Tile
          key={node.id}
          node={node}
          box={layout.boxes.get(node.id) as Box}
          getState={getState}
          isFocus={node.kind === 'service' && node.name === focus}
          isFaint={isFaint(node.id)}
          onActive={setActive}
          onTab={onTab}
        />
      ))}
    </>
  );
}

/** In a narrow frame it takes the direction that needs less width. */
function fitting(graph: Graph, room: number) {
  const horizontal = layOut(graph, measureNode, false);
  if (room >= NARROW) return horizontal;
  const vertical = layOut(graph, measureNode, true);
  return vertical.width < horizontal.width ? vertical : horizontal;
}

type PartProps = { readonly edge: Edge; readonly line: EdgeLine };

const Curve = ({ edge: { traffic }, line }: PartProps) => (
  <path
    d={line.path}
    stroke-width={1.25 + Math.min(2, Math.log10(1 + (traffic?.perSecond ?? 0)) / 2)}
    marker-end="url(#arrow)"
  />
);

function Label({ edge: { traffic }, line: { label } }: PartProps) {
  if (!traffic) return null;
  const { calls, errors, perSecond } = traffic;
  const text = `${rounded(perSecond)}/s${errors > 0 ? ` · ${percent(errors / calls)}` : ''}`;
  const width = 16 + 6.2 * text.length;
  return (
    <g transform={`translate(${label.x} ${label.y})`}>
      <rect x={-width / 2} y="-10" width={width} height="20" rx="10" />
      <text y="4">{text}</text>
    </g>
  );
}

type TileProps = {
  readonly node: GraphNode;
  readonly box: Box;
  readonly getState: GetState;
  readonly isFocus: boolean;
  readonly isFaint: boolean;
  onActive(id: string | undefined): void;
  /** The keyboard has reached the node, which may be out of sight. */
  onTab(node: GraphNode): void;
};

function Tile({ node, box: { x, y, width }, getState, isFocus, isFaint, onActive, onTab }: TileProps) {
  const { tone, text } = getState(node);
  const enter = () => onActive(node.id);
  const leave = () => onActive(undefined);
  const isService = node.kind === 'service';
  const left = isService ? 28 : 14;
  const body = (
    <>
      <rect width={width} height={NODE_HEIGHT} rx="9" />
      {isService && <circle class="dot" cx="16" cy="18" r="4" />}
      <text
        class="name"
        x={left}
        y="23"
        style={{ '--largest': `${(1.4 * (width - 20)) / shortened(node.name).length}px` }}
      >
        {shortened(node.name)}
      </text>{' '}
      <text class="state" x={left} y="40">
        {text.length > STATE_CHARS_MAX ? `${text.slice(0, STATE_CHARS_MAX - 1)}…` : text}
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
      onFocusIn={({ target }) => {
        enter();
        if ((target as Element).matches(':focus-visible')) onTab(node);
      }}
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
