/** Instances as target groups of Prometheus' HTTP service discovery (`http_sd_configs`). */
import { waitAtMost, withBrackets } from '@muster/base';
import { hostAndPort, type Instance, KvError, unless } from '@muster/contract';
import type { CatalogListing, Registry, ServiceQuery, Snapshot } from '@muster/registry';

/** A chunk covers about this much of the catalog, which takes about a millisecond to encode. */
const CHUNK_BYTES = 64 * 1024;
/** Prometheus drops labels with this prefix after relabelling, so none can replace `job` or `__metrics_path__`. */
const PREFIX = '__meta_muster_';

/** If the store takes longer than this, the last known state is served. */
const PATIENCE_MS = 1000;

/** An instance is encoded once, for all filters and clients. The text is empty if it is no target. */
const encoded = new WeakMap<Instance, string>();

/**
 * Reads a service, or for `*` all that the user may read. Prometheus asks rarely, so each answer is checked with the store,
 * which also notices a permission that has ended.
 */
export async function readConfirmed({ cache, context }: Registry, query: ServiceQuery): Promise<Snapshot[]> {
  const read = async (service: string) => {
    const confirmed = await waitAtMost(
      context.clock,
      PATIENCE_MS,
      cache.readConsistent({ ...query, service }),
    );
    return (confirmed ?? (await cache.read({ ...query, service }, PATIENCE_MS))).registered;
  };
  try {
    const names = query.service === '*' ? (await cache.listReadable(query)).names : [query.service];
    if (names[0] === query.service) return [await read(query.service)];
    const snapshots = await Promise.all(names.map((name) => unless('PERMISSION_DENIED', read(name))));
    return snapshots.filter((snapshot) => snapshot !== undefined);
  } catch (thrown) {
    const error = KvError.from(thrown);
    if (error.code !== 'DEADLINE') throw error;
    throw new KvError('UNAVAILABLE', {
      detail: error.detail ?? 'the store has not answered in time: try again',
    });
  }
}

/**
 * Yields the chunks of a JSON array, with one group for each instance that has a host and a port. It is about as long as
 * the listings, which must be of the namespace `ns`.
 */
export function* encodeTargetGroups(
  ns: string,
  listings: readonly CatalogListing<Instance>[],
): Generator<string, void> {
  let chunk = '[';
  let before = '';
  let covered = 0;
  for (const { entries } of listings) {
    for (const { value, bytes } of entries) {
      let text = encoded.get(value);
      if (text === undefined) {
        text = JSON.stringify(toTargetGroup(ns, value)) ?? '';
        encoded.set(value, text);
      }
      if (text !== '') {
        chunk += before + text;
        before = ',';
      }
      covered += bytes;
      if (covered < CHUNK_BYTES) continue;
      yield chunk;
      chunk = '';
      covered = 0;
    }
  }
  yield `${chunk}]`;
}

function toTargetGroup(ns: string, instance: Instance) {
  const { host, port } = hostAndPort(instance) ?? {};
  if (host === undefined || port === undefined) return undefined;
  const { tags, url, metadata } = instance;
  const labels: Record<string, string | undefined> = {
    [`${PREFIX}namespace`]: ns,
    [`${PREFIX}service`]: instance.service,
    [`${PREFIX}id`]: instance.id,
    [`${PREFIX}status`]: instance.status,
    [`${PREFIX}health`]: instance.health,
    [`${PREFIX}scheme`]: url?.slice(0, url.indexOf(':')).toLowerCase(),
    [`${PREFIX}host`]: host,
    [`${PREFIX}port`]: String(port),
    [`${PREFIX}zone`]: instance.zone,
    [`${PREFIX}version`]: instance.version,
    [`${PREFIX}origin`]: instance.origin,
    // The commas at both ends let a pattern match a whole tag, as with Prometheus' own discoveries.
    [`${PREFIX}tags`]: tags.length === 0 ? undefined : `,${tags.join()},`,
  };
  for (const [name, value] of Object.entries(metadata)) {
    const safe = name.replace(/\W/g, '_');
    if (safe === name || !Object.hasOwn(metadata, safe)) labels[`${PREFIX}metadata_${safe}`] ??= value;
  }
  return { targets: [`${withBrackets(host)}:${port}`], labels };
}
