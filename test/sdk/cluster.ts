/** The suites of this folder run on Muster's members in `test/system`, and on gateways before etcd in `test/interop`. */

type TestMember = {
  readonly clientUrl: string;
  start(): Promise<void>;
  stop(signal?: NodeJS.Signals): Promise<unknown>;
};

export type TestCluster = {
  readonly members: readonly TestMember[];
  readonly endpoints: readonly string[];
  close(): Promise<void>;
};

/** Starts a cluster with `size` endpoints and waits until all serve. */
export type StartCluster = (size: number) => Promise<TestCluster>;
