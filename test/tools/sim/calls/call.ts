/** One call of the simulated caller, as the checks see it. */
import type { SimInstance } from './fleet.ts';
import type { Fault, Forwarder, Server } from './network.ts';

/** The caller's own timeout. It is shorter than the SDK's timeout for connecting. */
export const TIMEOUT_MS = 2_500;

export type Request = {
  readonly method: 'GET' | 'POST';
  /** How the request fails at every server, if it does. A `killer` crashes each server that gets it. */
  readonly fault: Fault | 'killer' | undefined;
};

export type SimCall = Request & {
  readonly path: string;
  readonly beganMs: number;
  /** The instances that were healthy when the call began. */
  readonly healthy: readonly SimInstance[];
  /** Those of them that the caller had been told of. */
  readonly known: readonly SimInstance[];
  /** Those of them that had been registered long enough for the caller to learn of them. */
  readonly findable: readonly SimInstance[];
  /** The URLs on the caller's list at that time, perhaps still those of dead instances. */
  readonly listed: readonly (string | undefined)[];
  /** Whatever has received the request. */
  readonly receivers: (Server | Forwarder)[];
  /** The instances that the request has crashed. */
  readonly crashed: SimInstance[];
  /** The number of hosts that were gone when the call tried to connect to them. */
  vanishedHosts: number;
  /** How often the call has ended. */
  ends: number;
};
