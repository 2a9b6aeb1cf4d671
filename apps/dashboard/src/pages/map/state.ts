/** Says how the nodes of the map are doing. */
import type { ServiceSummary, TrafficRow } from '@muster/contract';
import type { Tone } from '../../ui/badge.tsx';
import { number, percent } from '../../ui/format.ts';
import { toneOfService } from '../services/condition.ts';
import { getErrorShare } from '../services/trouble.ts';
import type { Edge, Node } from './graph.ts';

/** `trouble` is 2 for a service without a serving instance, else the share of its calls that fail if that is high, else 0. */
type State = { readonly tone: Tone; readonly text: string; readonly trouble: number };
export type GetState = (node: Node) => State;

const OTHERS = { program: 'program', unnamed: 'no name is known', any: 'all are followed' };

export const isFailing = ({ calls, errors }: Pick<Edge, 'calls' | 'errors'>) =>
  errors > 0 && errors >= 0.05 * calls;

export function describeNodes(
  services: readonly ServiceSummary[],
  edges: readonly Edge[],
  byVersion: readonly TrafficRow[],
): GetState {
  const failing = Map.groupBy(
    byVersion.filter((row) => row.version && getErrorShare(row) > 0),
    ({ service }) => service,
  );
  const summaries = new Map(services.map((one) => [one.name, one]));
  const incoming = Map.groupBy(edges, ({ to }) => to.id);
  return ({ id, kind, name }) => {
    if (kind !== 'service') return { tone: 'neutral', text: OTHERS[kind], trouble: 0 };
    const summary = summaries.get(name);
    if (summary === undefined) return { tone: 'bad', text: 'no instance', trouble: 2 };
    const { serving, instances, health } = summary;
    const sum = (key: 'calls' | 'errors') => incoming.get(id)?.reduce((all, edge) => all + edge[key], 0) ?? 0;
    const [calls, errors] = [sum('calls'), sum('errors')];
    if (serving > 0 && isFailing({ calls, errors }))
      return { tone: 'bad', text: `${percent(errors / calls)} of calls fail`, trouble: errors / calls };
    // Callers avoid a version that fails, so the service as a whole may look well.
    const [row] = failing.get(name) ?? [];
    if (serving > 0 && row) return { tone: 'bad', text: `${row.version} fails`, trouble: getErrorShare(row) };
    if (serving === instances && health.warning)
      return { tone: 'warn', text: `${number(health.warning)} of ${number(instances)} warning`, trouble: 0 };
    const text = `${number(serving)} of ${number(instances)} serving`;
    return { tone: toneOfService(summary), text, trouble: serving === 0 ? 2 : 0 };
  };
}

/** Lists the called services that are in trouble, the worst first. */
export function listTroubled(edges: readonly Edge[], getState: GetState): Node[] {
  return [...new Map(edges.map(({ to }) => [to.id, to])).values()]
    .map((node) => ({ node, ...getState(node) }))
    .filter(({ trouble }) => trouble > 0)
    .sort((a, b) => b.trouble - a.trouble)
    .map(({ node }) => node);
}
