/** Reads the past. The server searches and compares, so a revision costs the page the same with any number of instances. */

import {
  type History,
  type HistoryDiff,
  type Instance,
  type KeyPage,
  servicesPrefix,
} from '@muster/contract';
import { type ApiRequest, diffHistory, getHistory, type Query } from '@muster/sdk/admin';
import { getErrorStatus } from '../../api/errors.ts';
import { instanceOfEntry } from '../../api/history.ts';
import { permissions } from '../../api/permissions.ts';
import { pause, type Resource, useLive } from '../../api/resource.ts';
import { call, json } from '../../api/session.ts';

export type Selection = {
  readonly ns: string;
  readonly service: string | undefined;
  readonly at: number;
};
export type Past = { readonly history: History; readonly diff: HistoryDiff };

/** A search through a million revisions takes seconds. */
const SEARCH_SECONDS = 30;
const RELOAD_MS_MIN = 1_000;
/** The pause after a load is this many times as long as the load, so that an open page leaves a busy server alone. */
const PAUSE_FACTOR = 10;
const PAGE_KEYS = 25;

export function usePast({ ns, service, at }: Selection): Resource<Past> {
  return useLive<Past>(
    async (report, signal) => {
      const headers = { 'x-timeout': `${SEARCH_SECONDS}s` };
      const read = <T>(request: ApiRequest<T>) =>
        json({ ...request, headers }, signal, (SEARCH_SECONDS + 5) * 1000);
      while (!signal.aborted) {
        const began = performance.now();
        const [history, diff] = await Promise.all([
          read(getHistory({ ns, service, at })),
          read(diffHistory({ ns, service, at })),
        ]);
        report({ data: { history, diff } });
        await pause(Math.max(RELOAD_MS_MIN, PAUSE_FACTOR * (performance.now() - began)), signal);
        await waitUntilOutdated(servicesPrefix(ns, service), { history, diff }, signal);
      }
    },
    [ns, service, at],
    [permissions.value],
  );
}

/** Resolves when a key under the prefix has changed, or the store was compacted or replaced. */
async function waitUntilOutdated(
  prefix: string,
  { history, diff }: Past,
  signal: AbortSignal,
): Promise<void> {
  const read = (query: Query) => call({ path: '/v1/kv', query }, signal, 20_000);
  let since = `${history.epoch}.${Math.min(history.newest, diff.newest)}`;
  try {
    for (;;) {
      const response = await read({ prefix, keysOnly: true, limit: 1, since, wait: '3s' });
      if (response.status !== 304) return;
      since = response.header('x-store-cursor') ?? since;
      // No watch reports a compaction. No instance has this prefix, so the read costs nothing.
      await read({ prefix: `${prefix}!`, at: history.oldest });
    }
  } catch (error) {
    if (getErrorStatus(error) !== 410) throw error;
  }
}

type PastInstances = {
  readonly instances: readonly Instance[];
  /** The id at which the next page begins. */
  readonly next: string | undefined;
};

/** Reads one page of a service's instances as they were, beginning at the id `from`. */
export function usePastInstances(
  ns: string,
  service: string,
  { revision, epoch }: History,
  from: string,
): Resource<PastInstances> {
  return useLive<PastInstances>(
    async (report, signal) => {
      const prefix = servicesPrefix(ns, service);
      const query = { start: prefix + from, end: `${prefix.slice(0, -1)}0`, at: revision, limit: PAGE_KEYS };
      const { items, more } = await json<KeyPage>({ path: '/v1/kv', query }, signal);
      const instances = items.flatMap((entry) => instanceOfEntry(entry) ?? []);
      // A space sorts before all characters of an id.
      const last = items.findLast(({ key }) => key !== undefined)?.key;
      report({ data: { instances, next: more && last ? `${last.slice(prefix.length)} ` : undefined } });
    },
    [ns, service],
    [revision, epoch, from],
  );
}
