/** Turns the callers and their traffic into a graph that is small enough to draw. */
import { type Call, isPrefixPattern } from '@muster/contract';
import type { RatedRow } from '../services/trouble.ts';

/** `program` is a caller that registers nothing, `unnamed` stands for all callers without a name, and `any` for `*`. */
export type GraphNode = {
  readonly id: string;
  readonly kind: 'service' | 'program' | 'unnamed' | 'any';
  readonly name: string;
};
/** `traffic` is absent if no recent call is known. */
export type Edge = {
  readonly id: string;
  readonly from: GraphNode;
  readonly to: GraphNode;
  readonly clients: number;
  readonly traffic?: RatedRow;
};
export type Graph = { readonly nodes: readonly GraphNode[]; readonly edges: readonly Edge[] };

/** More would be unreadable, and their layout would block the page for more than about 0.3 s. */
export const DRAWN_MAX = { nodes: 60, edges: 100 };

const node = (kind: GraphNode['kind'], name: string): GraphNode => ({ id: `${kind} ${name}`, kind, name });

function toEdge({ from: service, program, to: called, clients }: Call): Edge {
  const caller = program === undefined ? node('unnamed', 'Unknown clients') : node('program', program);
  const from = service === undefined ? caller : node('service', service);
  const to = isPrefixPattern(called)
    ? node('any', called === '*' ? 'Any service' : called)
    : node('service', called);
  return { id: `${to.id} ${from.id}`, from, to, clients };
}

/** Joins the two reports. Traffic also has the callers that have left since, and it is limited here to those of `focus`. */
export function listEdges(calls: readonly Call[], rows: readonly RatedRow[] = [], focus?: string): Edge[] {
  const edges = new Map(calls.map(toEdge).map((edge) => [edge.id, edge]));
  for (const traffic of rows) {
    const { service, caller, isProgram } = traffic;
    const fresh = toEdge({
      ...(caller && { [isProgram ? 'program' : 'from']: caller }),
      to: service,
      clients: 0,
    });
    if (focus !== undefined && service !== focus && fresh.from.id !== `service ${focus}`) continue;
    edges.set(fresh.id, { ...(edges.get(fresh.id) ?? fresh), traffic });
  }
  return [...edges.values()].sort(byId);
}

/**
 * Chooses what to draw. It starts at the services named in `first`, or else at the node with most edges, and adds the
 * nearest nodes first. The counts play no part, so that the picture stays still while they change.
 */
export function drawnGraph(edges: readonly Edge[], first: readonly string[] = []): Graph {
  const edgesAt = new Map<string, Edge[]>();
  const nodes = new Map<string, GraphNode>();
  for (const edge of edges.toSorted(byId))
    for (const end of [edge.from, edge.to]) {
      nodes.set(end.id, end);
      if (!edgesAt.get(end.id)?.push(edge)) edgesAt.set(end.id, [edge]);
    }
  const degree = ({ id }: GraphNode) => edgesAt.get(id)?.length ?? 0;
  const starts = [...nodes.values()].sort((a, b) => degree(b) - degree(a) || byId(a, b));
  const center = first.map((name) => node('service', name));
  const chosen = new Map(center.map((centerNode) => [centerNode.id, centerNode]));
  const drawn = new Set<Edge>();
  // The inner loop also visits the nodes that it appends.
  for (const queue of [center, ...starts.map((start) => [start])]) {
    for (const { id } of queue)
      for (const edge of alternating(edgesAt.get(id) ?? [], id)) {
        const added = [...new Set([edge.from.id, edge.to.id])].filter((end) => !chosen.has(end));
        if (drawn.size === DRAWN_MAX.edges || chosen.size + added.length > DRAWN_MAX.nodes) continue;
        drawn.add(edge);
        for (const end of added.map((nodeId) => nodes.get(nodeId) as GraphNode)) {
          chosen.set(end.id, end);
          queue.push(end);
        }
      }
  }
  return { nodes: [...chosen.values()].sort(byId), edges: [...drawn].sort(byId) };
}

/** Takes incoming and outgoing edges in turn, so that a crowd of callers does not hide what a service calls. */
function alternating(edges: readonly Edge[], id: string): Edge[] {
  const turns = [0, 0];
  return edges
    .map((edge) => ({ edge, turn: (turns[Number(edge.to.id === id)] as number)++ }))
    .sort((a, b) => a.turn - b.turn)
    .map(({ edge }) => edge);
}

const byId = (a: { readonly id: string }, b: { readonly id: string }): number =>
  a.id < b.id ? -1 : Number(a.id > b.id);
