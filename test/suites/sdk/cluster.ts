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
  /** The endpoints are stand-alone gateways, each of which knows only its own clients. */
  readonly isGateways?: true;
  close(): Promise<void>;
};

/** Starts a cluster with `size` endpoints, unless its layout is fixed, and waits until all serve. */
export type StartCluster = (size: number) => Promise<TestCluster>;

/** Asserts that all known callers have seen a drain. A gateway must say that it cannot know all. */
export function assertAllSeen({ isGateways }: TestCluster, { allSeen, waiting, unknown }: DrainReport): void {
  const others = isGateways ? ['the clients of other gateways, and of the cluster itself'] : [];
  assert.deepEqual({ allSeen, waiting, unknown }, { allSeen: !isGateways, waiting: 0, unknown: others });
}
