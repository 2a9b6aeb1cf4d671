/** Places a graph with dagre. All figures are in CSS pixels. */
import { Graph as Dagre, layout, type Point } from '@dagrejs/dagre';
import type { Graph, GraphNode } from './graph.ts';

/** `x` and `y` are the top left corner. */
export type Box = Point & { readonly width: number };
/** `path` is the `d` of an SVG path, and `label` is the place for the edge's rate. */
export type EdgeLine = { readonly path: string; readonly label: Point };

export type MapLayout = {
  readonly width: number;
  readonly height: number;
  readonly boxes: ReadonlyMap<string, Box>;
  readonly lines: ReadonlyMap<string, EdgeLine>;
};

export const NODE_HEIGHT = 52;
/** The room above a node for its call to itself. */
const LOOP_HEIGHT = 30;
/** The room for a rate with a share of errors. It is always kept, so that the picture stays still. */
const LABEL = { width: 84, height: 14 };
/** An arrow ends this far from its node. */
const GAP = 3;

/** Callers come to the left of what they call, or above it if `isVertical`. */
export function layOut(
  { nodes, edges }: Graph,
  measureNode: (node: GraphNode) => number,
  isVertical: boolean,
): MapLayout {
  const isSmall = nodes.length <= 4;
  const graph = new Dagre();
  graph.setGraph({
    rankdir: isVertical ? 'TB' : 'LR',
    nodesep: 14,
    edgesep: isSmall ? 28 : 10,
    ranksep: isVertical ? 56 : nodes.length > 20 ? 128 : 64,
    marginx: 20,
    marginy: 20,
  });
  const loops = new Set(edges.filter(({ from, to }) => from.id === to.id).map(({ to }) => to.id));
  // Dagre keeps nodes in plain objects, and callers choose their names.
  const keys = new Map(nodes.map(({ id }, index) => [id, `n${index}`]));
  const getKey = ({ id }: GraphNode) => keys.get(id) as string;
  for (const node of nodes)
    graph.setNode(getKey(node), {
      width: measureNode(node),
      height: NODE_HEIGHT + (loops.has(node.id) ? 2 * LOOP_HEIGHT : 0),
    });
  for (const { from, to } of edges)
    if (from.id !== to.id) graph.setEdge(getKey(from), getKey(to), { ...LABEL, labelpos: 'c' });
  layout(graph);

  const boxes = new Map<string, Box>();
  for (const node of nodes) {
    const { x, y, width } = graph.node(getKey(node));
    boxes.set(node.id, { x: x - width / 2, y: y - NODE_HEIGHT / 2, width });
  }
  const lines = new Map<string, EdgeLine>();
  for (const { id, from, to } of edges) {
    const source = boxes.get(from.id);
    const target = boxes.get(to.id);
    if (source === target) {
      lines.set(id, loopAbove(source));
      continue;
    }
    const { x, y, points } = graph.edge(getKey(from), getKey(to));
    const bends: Point[] = points.slice(1, -1);
    const start = placePort(source, bends[0] as Point, isVertical, 0);
    const end = placePort(target, bends.at(-1) as Point, isVertical, GAP);
    lines.set(id, { path: curveThrough([start, ...bends, end], isVertical), label: { x, y } });
  }
  const { width = 0, height = 0 } = graph.graph();
  return { width, height, boxes, lines };
}

/** Returns a point on the side that faces `bend`. It leans towards the bend, so that edges fan out in their order. */
function placePort({ x, y, width }: Box, bend: Point, isVertical: boolean, gap: number): Point {
  const center = { x: x + width / 2, y: y + NODE_HEIGHT / 2 };
  const dx = bend.x - center.x;
  const dy = bend.y - center.y;
  const lean = (offset: number, side: number) => 0.4 * side * Math.tanh(offset / side);
  return isVertical
    ? { x: center.x + lean(dx, width), y: center.y + Math.sign(dy) * (NODE_HEIGHT / 2 + gap) }
    : { x: center.x + Math.sign(dx) * (width / 2 + gap), y: center.y + lean(dy, NODE_HEIGHT) };
}

/** The curve leaves and arrives along the direction of the layout, and passes each bend in the direction of its neighbours. */
function curveThrough(points: readonly Point[], isVertical: boolean): string {
  const [along, across] = isVertical ? (['y', 'x'] as const) : (['x', 'y'] as const);
  const slopes = points.map((point, i) => {
    const before = points[i - 1];
    const after = points[i + 1];
    if (!before || !after) return 0;
    const [a, b] = [before, after].map(
      (other) => (other[across] - point[across]) / (other[along] - point[along]),
    ) as [number, number];
    // The harmonic mean keeps the curve from overshooting.
    return a * b > 0 ? (2 * a * b) / (a + b) : 0;
  });
  const text = (i: number, shift: number) => {
    const { [along]: main, [across]: cross } = points[i] as Point;
    const pair = [main + shift, cross + shift * (slopes[i] as number)].map((value) => value.toFixed(1));
    return (isVertical ? pair.reverse() : pair).join(' ');
  };
  return points
    .map((point, i) => {
      if (i === 0) return `M${text(0, 0)}`;
      const reach = (point[along] - (points[i - 1] as Point)[along]) / 2.5;
      return `C${text(i - 1, reach)} ${text(i, -reach)} ${text(i, 0)}`;
    })
    .join('');
}

function loopAbove({ x, y, width }: Box): EdgeLine {
  const middle = x + width - 36;
  const top = y - LOOP_HEIGHT;
  return {
    path: `M${middle + 22} ${y}C${middle + 26} ${top} ${middle - 26} ${top} ${middle - 22} ${y - GAP}`,
    label: { x: middle, y: y - 0.75 * LOOP_HEIGHT },
  };
}
