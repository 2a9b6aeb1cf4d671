/** Joins Services, EndpointSlices and pods to instances. */
import { isDeepStrictEqual } from 'node:util';
import { withBrackets } from '@muster/base';
import { isServiceName } from '@muster/contract';
import type { Sink, SourceInstance } from '../source.ts';
import {
  choosePort,
  chooseScheme,
  type EndpointSlice,
  type Kind,
  type KubeObject,
  mergeSlices,
  parseService,
  parseSlice,
  parseVersion,
  type Service,
  type SliceEndpoint,
} from './objects.ts';

/** Ready pods vanish for a moment while Kubernetes moves them between slices, so one that was not terminating stays this long. */
export const REMOVAL_DELAY_MS = 5000;
/** The API server creates this Service in every new store. */
const API_SERVICE = 'default/kubernetes';
// From this metadata, the next importer learns which Service has a name, which port was chosen, and which pod has served.
const SERVICE = 'kubernetes_service';
const PORT = 'kubernetes_port';
const UID = 'kubernetes_uid';

type Imported = { readonly instance: SourceInstance; readonly removeAtMs?: number };
/** All that is known under the key `NAMESPACE/NAME` of a Service. */
type KnownService = {
  readonly key: string;
  readonly slices: Map<string, EndpointSlice>;
  service?: Service | undefined;
  /** The name that it holds in the registry. */
  name?: string | undefined;
  port?: Service['ports'][number] | undefined;
  instances: Map<string, Imported>;
};

/** Give it the listed objects, call `replace` once, and then `publish` after changes and about once a second. */
export class Translator {
  readonly #sink: Sink;
  readonly #all: boolean;
  readonly #refusedClaims: Map<string, string>;
  readonly #entries = new Map<string, KnownService>();
  readonly #byName = new Map<string, KnownService>();
  /** The keys of these three are uids. */
  readonly #bySlice = new Map<string, KnownService>();
  readonly #byPod = new Map<string, Set<KnownService>>();
  readonly #podVersions = new Map<string, string | undefined>();
  /** When each entry must be translated again. */
  readonly #dueAtMs = new Map<KnownService, number>();
  #store: string | undefined;
  #isListed = false;

  /** `refusedClaims` has the Services that found their name taken. Pass the same map to the translator of the next list. */
  constructor(sink: Sink, all: boolean, refusedClaims: Map<string, string>) {
    this.#sink = sink;
    this.#all = all;
    this.#refusedClaims = refusedClaims;
  }

  apply(kind: Kind, object: KubeObject, isDeleted: boolean): void {
    const { uid, name, namespace, labels } = object.metadata;
    if (kind === 'pods') {
      const version = parseVersion(object);
      if (isDeleted || !this.#podVersions.has(uid) || version !== this.#podVersions.get(uid))
        for (const { key } of this.#byPod.get(uid) ?? []) this.#touch(key);
      if (isDeleted) this.#podVersions.delete(uid);
      else this.#podVersions.set(uid, version);
    } else if (kind === 'endpointslices') {
      const before = this.#bySlice.get(uid);
      if (before) this.#touch(before.key).slices.delete(uid);
      this.#bySlice.delete(uid);
      const service = labels?.['kubernetes.io/service-name'];
      if (isDeleted || !service) return;
      const entry = this.#touch(`${namespace}/${service}`);
      entry.slices.set(uid, parseSlice(object));
      this.#bySlice.set(uid, entry);
    } else if (`${namespace}/${name}` === API_SERVICE) this.#store = uid;
    else this.#touch(`${namespace}/${name}`).service = isDeleted ? undefined : parseService(object);
  }

  /** Gives the sink all instances, continuing from those that it has. `store` counts unless the API server's Service was listed. */
  replace(nowMs: number, store?: string): void {
    for (const instance of this.#sink.list()) {
      const entry = this.#entries.get(instance.metadata?.[SERVICE] ?? '');
      if (
        entry?.service?.name !== instance.service ||
        (this.#byName.get(instance.service) ?? entry) !== entry
      )
        continue;
      entry.name = instance.service;
      entry.port = { port: Number(instance.metadata?.[PORT]) };
      entry.instances.set(instance.id, { instance });
      this.#byName.set(entry.name, entry);
    }
    this.publish(nowMs);
    this.#isListed = true;
    const all = [...this.#byName.values()].flatMap(({ instances }) => [...instances.values()]);
    const instances = all.map(({ instance }) => instance);
    this.#sink.replace(instances, this.#store ?? store, Boolean(this.#store ?? store));
  }

  /** Tells the sink what has changed. Only the Services that are concerned cost work. */
  publish(nowMs: number): void {
    const due = [...this.#dueAtMs].filter(([, atMs]) => atMs <= nowMs).map(([entry]) => entry);
    // Names are given up before any is claimed, and the oldest Service claims first.
    const rank = ({ service, key }: KnownService) => `${service?.createdAt} ${key}`;
    const wanted = due.filter((entry) => this.#review(entry)).sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
    for (const entry of wanted)
      if (this.#claimName(entry)) this.#setInstances(entry, this.#translate(entry, nowMs));
  }

  #touch(key: string): KnownService {
    const entry = this.#entries.getOrInsertComputed(key, () => ({
      key,
      slices: new Map(),
      instances: new Map(),
    }));
    this.#dueAtMs.set(entry, 0);
    return entry;
  }

  /** Returns whether the entry is to be imported, and gives up a name that it no longer wants. */
  #review(entry: KnownService): boolean {
    const { key, service } = entry;
    this.#dueAtMs.delete(entry);
    entry.port = service && choosePort(service, entry.port);
    // A new cluster fills kube-system by itself, and must still count as empty.
    const sync = service?.sync ?? String(this.#all && !key.startsWith('kube-system/'));
    const isSelected = service !== undefined && sync !== 'false';
    const problem = isSelected && findProblem(service, entry.port !== undefined);
    if (problem) this.#sink.warn(`the Service ${key} is skipped: ${problem}`);
    const isWanted = isSelected && !problem;
    if (entry.name && !(isWanted && entry.name === service.name)) {
      this.#setInstances(entry, new Map());
      this.#byName.delete(entry.name);
      entry.name = undefined;
    }
    if (!isWanted) this.#refusedClaims.delete(key);
    if (!service && entry.slices.size === 0) this.#entries.delete(key);
    return isWanted;
  }

  /** A refusal lasts, so that a staging copy does not inherit the calls while the real Service is installed anew. */
  #claimName(entry: KnownService): boolean {
    const { name, claim } = entry.service as Service;
    const holder = this.#byName.get(name);
    if (holder === entry) return true;
    if (holder || this.#refusedClaims.get(entry.key) === claim) {
      this.#refusedClaims.set(entry.key, claim);
      const why = holder ? `${holder.key} has the name ${name}` : `another Service had the name ${name}`;
      this.#sink.warn(`the Service ${entry.key} is skipped: ${why}, so set its annotation muster/name`);
      return false;
    }
    this.#refusedClaims.delete(entry.key);
    this.#byName.set(name, entry);
    entry.name = name;
    return true;
  }

  #translate(entry: KnownService, nowMs: number): Map<string, Imported> {
    const { key, port: chosen = {}, instances } = entry;
    const service = entry.service as Service;
    const scheme = chooseScheme(chosen);
    const warn = () =>
      this.#sink.warn(
        `endpoints of the Service ${key} are skipped while they lack its port ${chosen.name ?? chosen.port}`,
      );
    const next = new Map<string, Imported>();
    for (const [id, endpoint] of mergeSlices(service, entry.slices.values(), chosen, warn)) {
      const { address, port, uid, zone } = endpoint;
      const namesake = instances.get(id)?.instance;
      const before = namesake?.metadata?.[UID] === uid ? namesake : undefined;
      const version = uid && this.#podVersions.has(uid) ? this.#podVersions.get(uid) : before?.version;
      const instance = {
        service: service.name,
        id,
        url: `${scheme}://${withBrackets(address)}:${port}`,
        address,
        port,
        ...(version && { version }),
        ...(zone && { zone }),
        metadata: { [SERVICE]: key, [PORT]: String(chosen.port), ...(uid && { [UID]: uid }) },
        ...describeState(endpoint, before),
      };
      next.set(id, { instance });
    }
    for (const [id, { instance, removeAtMs = nowMs + REMOVAL_DELAY_MS }] of instances) {
      const uid = instance.metadata?.[UID];
      // After a list, the sink decides about what may stem from a wiped store.
      const mayReturn = uid ? this.#podVersions.has(uid) : this.#isListed;
      if (next.has(id) || instance.status === 'draining' || !mayReturn || removeAtMs <= nowMs) continue;
      next.set(id, { instance, removeAtMs });
      this.#dueAtMs.set(entry, Math.min(removeAtMs, this.#dueAtMs.get(entry) ?? removeAtMs));
    }
    return next;
  }

  #setInstances(entry: KnownService, next: Map<string, Imported>): void {
    for (const [id, { instance }] of next) {
      const uid = instance.metadata?.[UID];
      if (uid) this.#byPod.set(uid, (this.#byPod.get(uid) ?? new Set<KnownService>()).add(entry));
      if (this.#isListed && !isDeepStrictEqual(instance, entry.instances.get(id)?.instance))
        this.#sink.put(instance);
    }
    for (const [id, { instance }] of entry.instances) {
      if (this.#isListed && !next.has(id)) this.#sink.delete(instance);
      const uid = instance.metadata?.[UID];
      if (!uid || uid === next.get(id)?.instance.metadata?.[UID]) continue;
      const others = this.#byPod.get(uid);
      if (others?.delete(entry) && others.size === 0) this.#byPod.delete(uid);
    }
    entry.instances = next;
  }
}

function findProblem(
  { name, sync = 'true', isExternalName, wantedPort }: Service,
  hasPort: boolean,
): string | undefined {
  if (sync !== 'true') return 'its annotation muster/sync must be "true" or "false"';
  if (isExternalName) return 'an ExternalName has no endpoints';
  if (!isServiceName(name))
    return "its annotation muster/name must begin with a letter or a digit, and have up to 128 of those and '._-'";
  if (hasPort) return undefined;
  return wantedPort === undefined
    ? 'it has no TCP port'
    : 'its annotation muster/port must be the name or the number of one of its TCP ports';
}

/** Callers take critical and draining instances as a last resort, so a pod that has never served is neither up nor draining. */
function describeState(
  { isServing, isTerminating }: SliceEndpoint,
  before: SourceInstance | undefined,
): Pick<SourceInstance, 'status' | 'health' | 'healthReason'> {
  const status = isTerminating ? 'draining' : 'up';
  if (isServing) return { status, health: 'passing' };
  if (before?.status === 'up' || before?.status === 'draining')
    return { status, health: 'critical', healthReason: 'not ready in Kubernetes' };
  return { status: isTerminating ? 'down' : 'starting', health: 'unknown' };
}
