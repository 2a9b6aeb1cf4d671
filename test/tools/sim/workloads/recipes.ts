import { fromBinaryString, utf8 } from '@muster/base';
import { type ConcurrencyApi, createConcurrency, type EtcdApi } from '@muster/kv';
import type { Place } from './queue-record.ts';

/** A lock or an election, as those who compete for it use it. */
export type Recipe = {
  readonly name: string;
  /** Waits to be first. `at` is a revision at which it was, if the response gives one. */
  enter(
    api: ConcurrencyApi,
    lease: bigint,
    signal: AbortSignal,
  ): Promise<{ readonly key: Uint8Array; readonly at?: number | undefined }>;
  /** Makes a write that only the holder may make. Returns its revision, or `undefined` if it was refused. */
  act(api: EtcdApi, place: Place, value: string): Promise<number | undefined>;
  leave(api: ConcurrencyApi, place: Place): Promise<unknown>;
};

/** Writes something that its fencing token guards. */
export function lockRecipe(name: string): Recipe {
  const resource = utf8(`guarded/${name}`);
  return {
    name,
    enter: async (api, lease, signal) => {
      const { key, header } = await api.lock({ name: utf8(name), lease }, { signal });
      return { key, at: header.revision };
    },
    act: async (api, { key, createRevision }, value) => {
      const operand = { kind: 'create', number: createRevision } as const;
      const { succeeded, header } = await api.txn({
        compare: [{ key: fromBinaryString(key), target: 'create', result: 'equal', operand }],
        success: [{ type: 'put', put: { key: resource, value: utf8(value) } }],
        failure: [],
      });
      return succeeded ? header.revision : undefined;
    },
    leave: (api, { key }) => api.unlock({ key: fromBinaryString(key) }),
  };
}

/** Proclaims one value after the other. */
export function electionRecipe(name: string): Recipe {
  const leaderOf = ({ key, createRevision, lease }: Place) => ({
    name: utf8(name),
    key: fromBinaryString(key),
    rev: createRevision,
    lease,
  });
  return {
    name,
    enter: async (api, lease, signal) => {
      const value = utf8(`candidate ${lease}`);
      const { leader } = await api.campaign({ name: utf8(name), lease, value }, { signal });
      return { key: leader.key };
    },
    act: async (api, place, value) => {
      const proclaimed = await createConcurrency(api).proclaim({
        leader: leaderOf(place),
        value: utf8(value),
      });
      return proclaimed.header.revision;
    },
    leave: (api, place) => api.resign({ leader: leaderOf(place) }),
  };
}
