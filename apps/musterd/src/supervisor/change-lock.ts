/** The supervisor's `ChangeLock`, as a lock among the keys of the service. Its role covers those, and no instance has an id with `~`. */
import { createHash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { orElse } from '@muster/base';
import { DEFAULT_NAMESPACE, toLaneNamespace } from '@muster/contract';
import type { Client, Lock, MusterError } from '@muster/sdk';
import { servicesPrefix } from '@muster/services';
import { type ChangeLock, DEADLINES, type FailedAttempt, type ServiceSpec } from '@muster/supervisor';
import type { SharedClient } from './agent.ts';

/** The record of a failure outlasts its process, which the failure may have ended. */
const FAILURE_TTL = '1h';

export class RegistryChangeLock implements ChangeLock {
  readonly granted: Promise<readonly FailedAttempt[]>;
  readonly #muster: Client;
  readonly #prefix: string;
  readonly #ending = new AbortController();
  #lock: Lock | undefined;

  constructor({ registry }: SharedClient, { name, fields }: ServiceSpec) {
    const namespace = toLaneNamespace(registry.env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE, fields.lane);
    this.#muster = registry.muster;
    this.#prefix = servicesPrefix(namespace, name);
    this.granted = this.#retry(() => this.#take());
  }

  async end(failedAttempt: FailedAttempt | undefined): Promise<void> {
    this.#ending.abort();
    await this.granted.catch(() => {});
    if (failedAttempt !== undefined && this.#lock) await this.#record(JSON.stringify(failedAttempt));
    await this.#lock?.release();
  }

  async #take(): Promise<FailedAttempt[]> {
    const { signal } = this.#ending;
    if (this.#lock?.signal.aborted !== false)
      this.#lock = await this.#muster.lock(`${this.#prefix}~turn`, { signal });

    const attempts: FailedAttempt[] = [];
    for await (const { value } of this.#muster.kv.list(`${this.#prefix}~failed/`, { signal }))
      attempts.push(...parseAttempt(value));
    return attempts;
  }

  /** The next host must not get the lock before it can read this. If the registry stays away, the lock is lost anyway. */
  async #record(attempt: string): Promise<void> {
    const key = `${this.#prefix}~failed/${createHash('sha256').update(attempt).digest('hex')}`;
    const put = () => this.#muster.kv.put(key, attempt, { ttl: FAILURE_TTL });
    await this.#retry(put, this.#lock?.signal).catch(() => {});
  }

  /** Repeats a request until it succeeds, is forbidden, or is no longer wanted. */
  async #retry<T>(request: () => Promise<T>, signal = this.#ending.signal): Promise<T> {
    for (;;) {
      try {
        return await request();
      } catch (error) {
        const { code } = error as MusterError;
        if (code === 'PERMISSION_DENIED' || code === 'CLOSED') throw error;
        await pause(DEADLINES.slowPollMs, undefined, { signal });
      }
    }
  }
}

/** Leaves out what somebody else has written among the records. */
function parseAttempt(text: string): FailedAttempt[] {
  const attempt = orElse(() => JSON.parse(text), undefined);
  return Array.isArray(attempt?.suspects) && attempt.suspects.length > 0 ? [attempt] : [];
}
