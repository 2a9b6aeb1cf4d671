/** A watch hub over the plainest store, and what its watchers took as text. */

import assert from 'node:assert/strict';
import { Scheduler } from '@muster/admission';
import { utf8, utf8Text } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { WatchHandle, WatchRequest, WatchResponse } from '../src/api/etcd-api.ts';
import { WatchHub } from '../src/watch/watch-hub.ts';
import type { WatchLimits } from '../src/watch/watch-limits.ts';
import { type Change, WatchHistory } from './watch-history.ts';

export const SMALL: Partial<WatchLimits> = {
  ringRevisions: 8,
  ringBytes: 100_000,
  batchRevisions: 5,
  sliceWork: 16,
};

export type Taken = {
  readonly responses: WatchResponse[];
  handle: WatchHandle;
  full: boolean;
  /** Events are not taken at all. */
  later: boolean;
};

export class World {
  readonly clock = new ManualClock();
  readonly store = new WatchHistory();
  readonly hub: WatchHub;

  constructor(limits: Partial<WatchLimits> = SMALL, sliceMs?: number) {
    const header = (revision: number) => ({ clusterId: 1n, memberId: 2n, raftTerm: 3, revision });
    this.hub = new WatchHub({
      source: this.store,
      clock: this.clock,
      scheduler: new Scheduler(this.clock, sliceMs),
      header,
      limits,
    });
  }

  put(key: string, value = 'v'): number {
    return this.#publish([{ key, value }]);
  }

  delete(key: string): number {
    return this.#publish([{ key }]);
  }

  txn(...keys: string[]): number {
    return this.#publish(keys.map((key) => ({ key, value: 'v' })));
  }

  watch(request: Omit<WatchRequest, 'key'> & { key: string }): Taken {
    const taken = { responses: [] as WatchResponse[], full: false, later: false } as Taken;
    taken.handle = this.hub.watch({ ...request, key: utf8(request.key) }, (response) => {
      if (taken.later && response.type === 'events') return 'later';
      taken.responses.push(response);
      return !taken.full;
    });
    return taken;
  }

  settle(): void {
    this.clock.runDeferred();
  }

  #publish(changes: readonly Change[]): number {
    const { revision, events } = this.store.write(changes);
    this.hub.publish(revision, events);
    return revision;
  }
}

/** `created@1`, `events@5 a=v b-`, `progress@9`, `canceled:7:reason`. */
export function shown(response: WatchResponse): string {
  if (response.type === 'canceled') return `canceled:${response.compactRevision}:${response.reason}`;
  const head = `${response.type}@${response.header.revision}`;
  if (response.type !== 'events') return head;
  assert.equal(response.batch.headerRevision, response.header.revision);
  const events = response.batch.events.map(
    (e) => `${utf8Text(e.kv.key)}${e.kv.modRevision}${e.type === 'put' ? '' : '-'}`,
  );
  assert.equal(response.batch.lastRevision, response.batch.events.at(-1)?.kv.modRevision);
  return `${head} ${events.join(' ')}`;
}

export const lines = (taken: Taken) => taken.responses.map(shown);
export const END = new Uint8Array([0]);
