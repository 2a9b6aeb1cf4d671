/** The JSON of Consul's endpoints. Muster has no nodes, so each host of an instance stands for one. */
import { hash } from 'node:crypto';
import { sortInSteps } from '@muster/base';
import { hostAndPort, type Instance, LOCAL_CLUSTER } from '@muster/contract';
import type { ServiceState } from '@muster/registry';
import { computeShares, findCatchAll } from '@muster/services';
import { BestRanked, rankInstance } from '../shared/endpoints.ts';
import type { Filter } from './filter.ts';

export const DATACENTER = 'dc1';

/** Describes the body of an endpoint. */
export type ConsulView = {
  /** Views with the same key give the same body. */
  readonly key: string;
  /** What stands before and after the items, and the whole body if there are none. */
  readonly frame: readonly [open: string, close: string, empty: string];
  /** Whether the text of a service depends on what earlier services have added to `seen`. */
  readonly usesSeen?: true;
  /** Yields the items of one service, each after a comma. An empty text marks work that has given no item. */
  texts(service: ServiceState, seen: Set<string>): Iterable<string>;
};

/** An instance as Consul's clients see it. */
type Shown = {
  readonly instance: Instance;
  readonly host: string;
  readonly port: number;
  weight: number;
  readonly status: 'passing' | 'warning' | 'critical';
};

/** Narrows the instances. All conditions must hold. Tags and the node are in lowercase. */
export type ConsulSelection = {
  readonly tags?: readonly string[];
  readonly status?: string | undefined;
  /** Keeps the instances that get calls, and of those the passing ones if there are any. */
  readonly passing?: boolean;
  readonly node?: string;
  readonly cluster?: string | undefined;
  readonly filter?: Filter | undefined;
};

const LIST = ['[', ']', '[]'] as const;
const MAP = ['{', '}', '{}'] as const;
/** Consul's weights are integers, so those of a service are multiplied by this if one has a fraction. */
const WEIGHT_SCALE = 1000;
/** Under a catch-all route, this is the weight of the largest share. */
const SHARE_WEIGHT_MAX = 10_000;

/**
 * Many clients call whatever is listed, so remote, expired and draining instances are listed only while the SDK would fall back on
 * them. So are critical ones with `passing`, and they are shown as passing then, because some clients filter once more.
 */
function* mapShown(
  service: ServiceState,
  selection: ConsulSelection,
  toText: (shown: Shown) => string,
): Generator<string> {
  const { status: wanted, node, passing, cluster } = selection;
  const candidates: Shown[] = [];
  const best = new BestRanked<Shown>();
  const scale = service.instances.every(({ value }) => Number.isInteger(value.weight)) ? 1 : WEIGHT_SCALE;
  for (const { value } of service.instances) {
    const rank = rankInstance(value);
    const shown = rank !== undefined && toShown(value, selection, scale);
    if (shown) best.add(rank, shown);
    if (shown) candidates.push(shown);
    yield '';
  }
  const route = findCatchAll(service.routes);
  const shares =
    route &&
    computeShares(
      route,
      best.routable.map(({ instance }) => instance),
    );
  const most = [...(shares?.values() ?? [])].reduce((max, share) => Math.max(max, share), 0);
  // An instance without a share is left out, like one of weight 0.
  const idle = new Set(shares && best.items.filter(({ instance }) => !shares.has(instance)));
  const called = new Set(shares ? best.routable.filter(({ instance }) => shares.has(instance)) : best.items);
  // Each cluster keeps its share, even if all of its instances warn.
  const withPassing = new Set(
    [...called].filter(({ status }) => status === 'passing').map(({ instance }) => instance.cluster),
  );
  for (const shown of candidates) {
    const share = shares?.get(shown.instance);
    if (share !== undefined) shown.weight = Math.max(1, Math.round((SHARE_WEIGHT_MAX * share) / most));
    const { instance, host, status } = shown;
    const isListed = passing
      ? called.has(shown) && (status === 'passing' || !withPassing.has(instance.cluster))
      : called.has(shown) ||
        (instance.status === 'up' &&
          !('suspect' in instance) &&
          (!instance.cluster || instance.cluster === cluster));
    const isWanted = isListed && !idle.has(shown) && status === (wanted ?? status) && host === (node ?? host);
    yield isWanted ? toText(passing ? { ...shown, status: 'passing' } : shown) : '';
  }
}

function toShown(instance: Instance, selection: ConsulSelection, scale: number): Shown | undefined {
  const { tags = [], filter, cluster } = selection;
  if (cluster && cluster !== (instance.cluster ?? LOCAL_CLUSTER)) return undefined;
  const hasTags = tags.every((tag) =>
    instance.tags.some((own) => own.length === tag.length && own.toLowerCase() === tag),
  );
  const { host, port } = (hasTags && hostAndPort(instance)) || {};
  if (!host || !port) return undefined;
  const status = instance.health === 'unknown' ? 'passing' : instance.health;
  const shown = { instance, host, port, weight: Math.max(1, Math.round(instance.weight * scale)), status };
  return filter?.passes(toService(shown), status) === false ? undefined : shown;
}

/** Traefik 3.7.1 tells instances apart by the node's id and their own, written together, so the id has a fixed length. */
function toNode(host: string, cluster = LOCAL_CLUSTER) {
  const Datacenter = cluster === LOCAL_CLUSTER ? DATACENTER : cluster;
  const ID = hash('sha256', host).replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
  // Java's consul-client refuses tagged addresses that lack `wan`.
  return { ID, Node: host, Address: host, Datacenter, TaggedAddresses: null, Meta: {} };
}

function toService({ instance, host, port, weight }: Shown) {
  const { url, version, zone } = instance;
  return {
    ID: instance.id,
    Service: instance.service,
    Tags: instance.tags,
    Address: host,
    // Spring Cloud chooses https by `secure`.
    Meta: {
      url,
      version,
      zone,
      secure: String(/^(https|wss|grpcs):/i.test(url ?? '')),
      ...instance.metadata,
    },
    Port: port,
    Weights: { Passing: weight, Warning: weight },
    CreateIndex: instance.createRevision,
    ModifyIndex: instance.modRevision,
  };
}

/** A watching Traefik 3.7.1 reacts only to names and checks, so `ModifyIndex` rises with every change of the instance. */
function toCheck({ instance, host, status }: Shown) {
  return {
    Node: host,
    CheckID: `service:${instance.id}`,
    Name: `Service '${instance.service}' check`,
    Status: status,
    Notes: '',
    Output: instance.verdict?.reason ?? '',
    ServiceID: instance.id,
    ServiceName: instance.service,
    ServiceTags: instance.tags,
    CreateIndex: instance.createRevision,
    ModifyIndex: instance.modRevision,
  };
}

function toCatalogEntry(shown: Shown) {
  const { Meta: NodeMeta, ...node } = toNode(shown.host, shown.instance.cluster);
  const { ID, Service, Tags, Address, Meta, Port, Weights, ...indexes } = toService(shown);
  return {
    ...node,
    NodeMeta,
    ServiceID: ID,
    ServiceName: Service,
    ServiceTags: Tags,
    ServiceAddress: Address,
    ServiceMeta: Meta,
    ServicePort: Port,
    ServiceWeights: Weights,
    ...indexes,
  };
}

const createListView =
  (name: string, toItem: (shown: Shown) => object) =>
  (selection: ConsulSelection): ConsulView => ({
    key: name + JSON.stringify(selection),
    frame: LIST,
    texts: (service) => mapShown(service, selection, (shown) => `,${JSON.stringify(toItem(shown))}`),
  });

export const healthEntries = createListView('health', (shown) => ({
  Node: toNode(shown.host, shown.instance.cluster),
  Service: toService(shown),
  Checks: [toCheck(shown)],
}));
export const catalogEntries = createListView('catalog', toCatalogEntry);
export const checks = createListView('checks', toCheck);

/** An id is unique only in its service. In a map of all services, its later uses begin with the service's name. */
function mapById(
  name: string,
  prefix: string,
  toItem: (shown: Shown) => object,
  selection: ConsulSelection,
): ConsulView {
  return {
    key: name + JSON.stringify(selection),
    frame: MAP,
    usesSeen: true,
    texts: (service, seen) =>
      mapShown(service, selection, (shown) => {
        const { id, service: name } = shown.instance;
        const unique = seen.has(id) ? `${name}/${id}` : id;
        seen.add(id);
        return `,"${prefix}${unique}":${JSON.stringify(toItem(shown))}`;
      }),
  };
}

export const agentServices = (selection: ConsulSelection) =>
  mapById('agent services', '', toService, selection);
export const agentChecks = (selection: ConsulSelection) =>
  mapById('agent checks', 'service:', toCheck, selection);

export const nodeServices = (node: string, selection: ConsulSelection): ConsulView => ({
  ...mapById('node', '', toService, { ...selection, node }),
  frame: [`{"Node":${JSON.stringify(toNode(node, selection.cluster))},"Services":{`, '}}', 'null'],
});

export const nodes = (selection: ConsulSelection): ConsulView => ({
  key: `nodes${JSON.stringify(selection)}`,
  frame: LIST,
  usesSeen: true,
  texts: (service, seen) =>
    mapShown(service, selection, ({ host, instance }) => {
      if (seen.has(host)) return '';
      seen.add(host);
      return `,${JSON.stringify(toNode(host, instance.cluster))}`;
    }),
});

/** Maps each name to the union of its instances' tags. They are sorted, so that instances can come and go unnoticed. */
export const serviceTags = (selection: ConsulSelection): ConsulView => ({
  key: `services${JSON.stringify(selection)}`,
  frame: MAP,
  *texts(service) {
    const tags = new Set<string>();
    let name: string | undefined;
    yield* mapShown(service, selection, ({ instance }) => {
      name = instance.service;
      for (const tag of instance.tags) tags.add(tag);
      return '';
    });
    if (name === undefined) return;
    const sorting = sortInSteps([...tags], (a, b) => (a < b ? -1 : 1));
    let sorted = sorting.next();
    for (; !sorted.done; sorted = sorting.next()) yield '';
    yield `,"${name}":[`;
    for (const [i, tag] of sorted.value.entries()) yield (i === 0 ? '' : ',') + JSON.stringify(tag);
    yield ']';
  },
});
