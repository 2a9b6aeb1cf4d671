import type { ConfigValues } from '../core/host.ts';
import type { StartTime } from './start-time.ts';

/** The values of its `configs` that a program has. */
export type DeliveredValues = {
  readonly values: ConfigValues;
  /** Whether the values are on trial, or have yet to show that they work. A crash is then put down to them. */
  readonly isUnproven: boolean;
};

/** An instance's place in its service. */
export type ReplicaPlace = {
  /** The name of the instance in the output. */
  readonly label: string;
  readonly startTime: StartTime;
};

/** An instance passes these states in this order, and skips those that do not apply. */
export type InstanceState =
  /** The instance is listed as `starting`, so that calls wait for it. Its program waits for `start`. */
  | 'pending'
  /** The program runs, and is not ready yet. */
  | 'starting'
  /** The program has become ready, and the registry knows. */
  | 'serving'
  /** Callers are being told of the stop. */
  | 'draining'
  /** The signal is held back for the requests in flight. */
  | 'finishing'
  /** Some requests have outlasted that wait. Their proxies are being told, so that the clients get an error. */
  | 'cutting'
  /** The program has had its signal, and its grace period runs. */
  | 'terminating'
  /** The program has exited. Other processes of its group may be left, as the server is when npm exits. */
  | 'exited'
  /** Those processes have had their signal, and their grace period runs. */
  | 'terminatingLeftovers'
  /** A grace period has run out for a program that may be a database. Its group has had SIGINT, and a last grace period runs. */
  | 'interrupting'
  /** A grace period has run out, and the whole group has had SIGKILL. No other state sends that signal. */
  | 'killing'
  /** No process is left. An instance that has failed stays listed as `down` until `stop`. */
  | 'ended'
  /** The instance is being deregistered. */
  | 'leaving'
  | 'gone';
