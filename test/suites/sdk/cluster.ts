/** The suites of this folder run on Muster's members in `test/system`, and on gateways before etcd in `test/interop`. */
import assert from 'node:assert/strict';
import type { DrainReport } from '@muster/sdk';

type TestMember = {
  readonly clientUrl: string;
  start(): Promise<void>;
  stop(signal?: NodeJS.Signals): Promise<unknown>;
};

export type TestCluster = {
  readonly members: readonly TestMember[];
  /** The first one runs, unless the test itself has stopped it. */
  readonly endpoints: readonly string[];
  /** The server at the last endpoint may have been killed since the suite began. */
  readonly losesServer?: true;
  close(): Promise<void>;
};

/** Starts a cluster with `size` endpoints, unless its layout is fixed, and waits until all serve. */
export type StartCluster = (size: number) => Promise<TestCluster>;

/** Asserts that all known callers have seen a drain. For some seconds, nobody knows about those of a killed server. */
export function assertAllSeen(
  { losesServer }: TestCluster,
  { allSeen, waiting, unknown }: DrainReport,
): void {
  const lost = unknown.filter((text) => losesServer && /did not report|may still be reconnecting/.test(text));
  assert.deepEqual({ allSeen, waiting, unknown }, { allSeen: lost.length === 0, waiting: 0, unknown: lost });
}

/** Returns the time limit of a drain whose callers are awake. A drain waits its default 5 s for the callers of a killed server. */
export const getDrainLimitMs = ({ losesServer }: TestCluster): number => (losesServer ? 6_000 : 1_000);
