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

/** One arrival of a request at a server, or at a forwarder without one. */
export type Delivery = {
  readonly receiver: Server | Forwarder;
  /** Whether the receiver hung or answered with errors when the request arrived. A forwarder hangs until it closes the connection. */
  readonly isBad: boolean;
  /** Whether the receiver had broken a connection before the call began, and cannot have seemed alive since. */
  readonly wasBreaking: boolean;
  /** The time at which the connection broke without a response. */
  brokeAtMs?: number;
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
  /** Where the request has arrived, in order. */
  readonly deliveries: Delivery[];
  /** The instances that the request has crashed. */
  readonly crashed: SimInstance[];
  /** The number of hosts that were gone when the call tried to connect to them. */
  vanishedHosts: number;
  /** How often the call has ended. */
  ends: number;
};
