/** Splits the `TENANT.SERVICE.LANE` before `.localhost`, in which the tenant and the lane are optional. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Instance, isLaneName, isServiceName } from '@muster/contract';
import type { Client } from '@muster/sdk';
import { listLanes, listServices, send } from '@muster/sdk/admin';
import { splitClusterName } from '@muster/services';

/** A lookup in the registry may take `timeout`, and is not repeated for a time after its `success` or its `failure`. */
const LOOKUP_MS = { timeout: 2000, success: 1000, failure: 10_000 };
/** A request that the last list of services can route waits this long for a newer list. */
const REFRESH_WAIT_MS = 250;
const MAX = { lookups: 1000, services: 100_000, labels: 8 };

type ServiceAndLane = { readonly service: string; readonly lane?: string };

/** The ways to read labels such as `acme.orders.alice`. Both lists have the longest name first. */
type Candidates = {
  /** The names that the service may have if there is no lane: `acme.orders.alice`, `orders.alice` and `alice`. */
  readonly withoutLane: readonly string[];
  /** The names that the service may have if the last label is a lane: `acme.orders` and `orders`. */
  readonly beforeLane: readonly string[];
  /** The last label: `alice`. */
  readonly lastLabel: string;
  /** All labels before the last: `acme.orders`. */
  readonly otherLabels: string;
  /** An ending such as `.eu.cluster`, which counts as no label, or else the empty string. */
  readonly clusterSuffix: string;
};

/** Decides by the `services` that exist, and by the instances that are in any lane. docs/reference/proxy.md has examples. */
export function splitDottedName(
  labels: string,
  services: ReadonlySet<string>,
  inLanes: readonly Pick<Instance, 'service' | 'lane'>[],
): ServiceAndLane {
  const { withoutLane, beforeLane, lastLabel: lane, otherLabels, clusterSuffix } = listCandidates(labels);
  const servicesOfLane = inLanes.filter((instance) => instance.lane === lane).map(({ service }) => service);
  const serviceAtEnd = withoutLane.find((name) => services.has(name));
  const serviceBeforeLane = beforeLane.find((name) => services.has(name) || servicesOfLane.includes(name));

  const isBothLaneAndService = serviceAtEnd === lane && servicesOfLane.length > 0;
  if (isBothLaneAndService && serviceBeforeLane) return { service: serviceBeforeLane, lane };
  if (serviceAtEnd) return { service: serviceAtEnd + clusterSuffix };
  if (beforeLane.length > 0) return { service: serviceBeforeLane ?? otherLabels, lane };
  return { service: labels };
}

function listCandidates(labels: string): Candidates {
  const { service: name, cluster } = splitClusterName(labels);
  const lastDot = name.lastIndexOf('.');
  const lastLabel = name.slice(lastDot + 1);
  const otherLabels = name.slice(0, lastDot);
  const mayHaveLane = isLaneName(lastLabel) && !cluster;

  return {
    withoutLane: listSuffixes(name),
    beforeLane: mayHaveLane ? listSuffixes(otherLabels) : [],
    lastLabel,
    otherLabels,
    clusterSuffix: labels.slice(name.length),
  };
}

/** Lists a name and what follows each of its last dots, longest first. */
function listSuffixes(name: string): string[] {
  const labels = name.split('.').slice(1).slice(-MAX.labels);
  const suffixes = labels.map((_, at) => labels.slice(at).join('.'));
  return [name, ...suffixes].filter(isServiceName);
}

/** Learns from the registry what `splitDottedName` needs. While the registry is away, the services that are known decide. */
export class DottedNames {
  readonly #muster: Client;
  /** The names that have had an instance. A name stays, so that its requests never go to another service. */
  readonly #services = new Set<string>();
  /** The running and the recent lookups, by the name of the service. The list of all services is under `*`. */
  readonly #lookups = new Map<string, Promise<unknown>>();
  #inLanes: readonly Instance[] = [];
  #hasList = false;

  constructor(muster: Client) {
    this.#muster = muster;
  }

  async split(labels: string): Promise<ServiceAndLane> {
    const { service: name } = splitClusterName(labels);
    if (!name.includes('.') || this.#services.has(name)) return { service: labels };

    const { withoutLane, beforeLane } = listCandidates(labels);
    await this.#learn([...withoutLane, ...beforeLane]);

    return splitDottedName(labels, this.#services, this.#inLanes);
  }

  async #learn(names: readonly string[]): Promise<void> {
    const isAnyKnown = () => this.#hasList && names.some((name) => this.#services.has(name));

    const listing = this.#lookUp('*', (signal) => this.#readLists(signal));
    if (isAnyKnown()) await Promise.race([listing, sleep(REFRESH_WAIT_MS)]);
    else await listing;
    if (isAnyKnown()) return;

    const unknown = names.filter((name) => !this.#services.has(name));
    await Promise.all(unknown.map((name) => this.#lookUp(name, (signal) => this.#discover(name, signal))));
  }

  async #readLists(signal: AbortSignal): Promise<void> {
    const lanes = await send(this.#muster, listLanes(), { signal });
    this.#inLanes = lanes.body.instances;

    const list = await send(this.#muster, listServices(), { signal });
    for (const { name } of list.body.services) this.#remember(name);
    this.#hasList = true;
  }

  /** A view also finds a service that is new, that is only in the cache file, or whose user may not list all services. */
  async #discover(name: string, signal: AbortSignal): Promise<void> {
    const view = await this.#muster.services.discover(name, { calls: false, signal });
    if (view.all.length > 0) this.#remember(name);
    await view.close();
  }

  #remember(name: string): void {
    if (this.#services.size < MAX.services) this.#services.add(name);
  }

  /** Runs `read`, unless the same lookup is running or recent, or too many are. The promise never rejects. */
  #lookUp(key: string, read: (signal: AbortSignal) => Promise<void>): Promise<unknown> | undefined {
    if (this.#lookups.has(key)) return this.#lookups.get(key);
    if (this.#lookups.size >= MAX.lookups) return undefined;

    const forgetAfter = (ms: number) => setTimeout(() => this.#lookups.delete(key), ms).unref();
    const lookup = read(AbortSignal.timeout(LOOKUP_MS.timeout)).then(
      () => forgetAfter(LOOKUP_MS.success),
      () => forgetAfter(LOOKUP_MS.failure),
    );
    this.#lookups.set(key, lookup);
    return lookup;
  }
}
