/** Says how the nodes of the map are doing. */
import type { Tone } from '../../ui/badge.tsx';
import { number } from '../../ui/format.ts';
import { describeWorkers, SEVERITY } from '../services/condition.ts';
import { type AssessedService, needsAttention } from '../services/trouble.ts';
import type { Edge, GraphNode } from './graph.ts';

type State = { readonly tone: Tone; readonly text: string; readonly isDead?: boolean };
export type GetState = (node: GraphNode) => State;

const OTHERS = { service: 'gone', program: 'program', unnamed: 'no name is known', any: 'all are followed' };

export function describeNodes(services: readonly AssessedService[]): GetState {
  const byName = new Map(services.map((service) => [service.name, service]));
  return ({ kind, name }) => {
    const service = kind === 'service' && byName.get(name);
    if (!service) return { tone: 'neutral', text: OTHERS[kind] };
    const { tone, state, serving, instances, traffic } = service;
    const [worst] = traffic?.problems ?? [];
    if (state === 'failing' && worst?.by === 'version') return { tone, text: `${worst.label} fails` };
    if (state === 'running') return { tone, text: describeWorkers(service) ?? state };
    const isUsual = state === 'healthy' || state === 'no reports';
    const text = isUsual ? `${number(serving)} of ${number(instances)} serving` : state;
    return { tone, text, isDead: state === 'unavailable' };
  };
}

/** Lists the called services that are in trouble, the worst first. */
export function listTroubled(edges: readonly Edge[], getState: GetState): GraphNode[] {
  return [...new Map(edges.map(({ to }) => [to.id, to])).values()]
    .map((node) => ({ node, ...getState(node) }))
    .filter(needsAttention)
    .sort((a, b) => SEVERITY[a.tone] - SEVERITY[b.tone] || Number(!a.isDead) - Number(!b.isDead))
    .map(({ node }) => node);
}
