/** The numbers of instances by service, in Prometheus' text format. */
import { utf8 } from '@muster/base';
import { INSTANCE_HEALTHS } from '@muster/contract';
import type { KnownService, ServiceState, Snapshot } from '@muster/registry';

/** All services of one namespace. The name must need no escaping in a label. */
export type NamespaceState = { readonly ns: string; readonly known: KnownService };

/** Each service has five series. */
const SERVICES_MAX = 2000;

const HELP = {
  muster_service_instances: 'Registered instances, by health.',
  muster_service_healthy_instances: 'Instances that are up and not critical.',
  muster_catalog_current: 'Whether a quorum has confirmed the counts of this namespace: 1 or 0.',
  muster_catalog_omitted_services:
    'Services of this namespace that have no counts, because there are too many.',
  muster_catalog_complete:
    'Whether this scrape has current counts of all services of all namespaces: 1 or 0.',
};

type Lines = { readonly room: number; readonly byHealth: Uint8Array; readonly healthy: Uint8Array };

const ofNamespace = new WeakMap<Snapshot, Lines>();
const ofService = new WeakMap<ServiceState, readonly [byHealth: string, healthy: string]>();

/**
 * Returns the parts of the text, of which the long ones are shared and must not be changed. `isAll` says that there is no
 * other namespace.
 */
export function formatCounts(
  namespaces: readonly NamespaceState[],
  isAll: boolean,
  servicesMax = SERVICES_MAX,
): Uint8Array[] {
  const countServices = ({ known }: NamespaceState) => known.snapshot.services.entries.length;
  let left = servicesMax;
  // The small namespaces choose first, so that a large one displaces only its own services.
  const shown = namespaces
    .toSorted((a, b) => countServices(a) - countServices(b))
    .map((one, i, { length }) => {
      const room = Math.min(countServices(one), Math.floor(left / (length - i)));
      left -= room;
      return { ...one, ...formatLines(one, room), omitted: countServices(one) - room };
    });
  const each = (name: keyof typeof HELP, value: (one: (typeof shown)[number]) => number) =>
    head(name) + shown.map((one) => `${name}{ns="${one.ns}"} ${value(one)}\n`).join('');
  const isComplete = isAll && shown.every(({ known, omitted }) => known.isCurrent && omitted === 0);
  return [
    utf8(head('muster_service_instances')),
    ...shown.map(({ byHealth }) => byHealth),
    utf8(head('muster_service_healthy_instances')),
    ...shown.map(({ healthy }) => healthy),
    utf8(each('muster_catalog_current', ({ known }) => Number(known.isCurrent))),
    utf8(each('muster_catalog_omitted_services', ({ omitted }) => omitted)),
    utf8(`${head('muster_catalog_complete')}muster_catalog_complete ${Number(isComplete)}\n`),
  ];
}

const head = (name: keyof typeof HELP): string => `# HELP ${name} ${HELP[name]}\n# TYPE ${name} gauge\n`;

function formatLines({ ns, known: { snapshot } }: NamespaceState, room: number): Lines {
  let lines = ofNamespace.get(snapshot);
  if (lines?.room === room) return lines;
  const texts = snapshot.states
    .filter(({ instances }) => instances.length > 0)
    .slice(0, room)
    .map((state) => formatTexts(ns, state));
  const joined = (i: 0 | 1) => utf8(texts.map((pair) => pair[i]).join(''));
  ofNamespace.set(snapshot, (lines = { room, byHealth: joined(0), healthy: joined(1) }));
  return lines;
}

function formatTexts(ns: string, state: ServiceState) {
  let texts = ofService.get(state);
  if (texts) return texts;
  const { name, health } = state.summary.value;
  const labels = `ns="${ns}",service="${name}"`;
  const byHealth = INSTANCE_HEALTHS.map(
    (word) => `muster_service_instances{${labels},health="${word}"} ${health[word] ?? 0}\n`,
  );
  texts = [byHealth.join(''), `muster_service_healthy_instances{${labels}} ${state.healthy}\n`];
  ofService.set(state, texts);
  return texts;
}
