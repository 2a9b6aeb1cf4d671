/** Says how the nodes of the map are doing. */
import type { ServiceSummary, TrafficRow } from '@muster/contract';
import type { Tone } from '../../ui/badge.tsx';
import { number, percent } from '../../ui/format.ts';
import { countCallable, isOnFallback, toneOfService } from '../services/condition.ts';
import { getErrorShare, isFailing } from '../services/trouble.ts';
import type { Edge, Node } from './graph.ts';

/** `trouble` is 2 for a service without a serving instance, else the share of its calls that fail if that is high, else 0. */
type State = { readonly tone: Tone; readonly text: string; readonly trouble: number };
export type GetState = (node: Node) => State;

const OTHERS = { program: 'program', unnamed: 'no name is known', any: 'all are followed' };

/** Callers avoid a version that fails, which keeps the errors on the arrows low. So versions are looked at too. */
export function describeNodes(
  services: readonly ServiceSummary[],
  edges: readonly Edge[],
  byVersion: readonly TrafficRow[],
): GetState {
  const summaries = new Map(services.map((summary) => [summary.name, summary]));
  const rows = [
    ...byVersion.filter(({ version }) => version),
    ...edges.flatMap(({ traffic }) => traffic ?? []),
  ];
  const failing = Map.groupBy(rows.filter(isFailing), ({ service }) => service);
  return ({ kind, name }) => {
    if (kind !== 'service') return { tone: 'neutral', text: OTHERS[kind], trouble: 0 };
    const summary = summaries.get(name);
    if (summary === undefined) return { tone: 'bad', text: 'no instance', trouble: 2 };
    const { serving, instances, health } = summary;
    const [row] = failing.get(name) ?? [];
    if (countCallable(summary) > 0 && row) {
      const share = getErrorShare(row);
      return {
        tone: 'bad',
        text: row.version ? `${row.version} fails` : `${percent(share)} of calls fail`,
        trouble: share,
      };
    }
    if (isOnFallback(summary)) return { tone: 'warn', text: 'on fallback', trouble: 0 };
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
