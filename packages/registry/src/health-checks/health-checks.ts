/** The health checks that the registry runs. packages/registry/DESIGN.md explains the design. */

import { onAbort, waitAtMost } from '@muster/base';
import type { Compare } from '@muster/kv';
import { PROBER_ELECTION } from '@muster/services';
import { campaign } from '../election/election.ts';
import { ServerSession } from '../election/session.ts';
import type { SecretKeys } from '../secrets/secret-keys.ts';
import type { RegistryContext } from '../store/context.ts';
import type { Credentials } from '../store/login.ts';
import { CheckedInstances } from './checked-instances.ts';
import { withHeaders } from './headers.ts';
import { createExaminer, type HealthProbe, Prober } from './prober.ts';
import { answerQuestions } from './second-opinions.ts';

export type { HealthProbe, ProbeRequest } from './prober.ts';
export type { HealthProbeResult } from './results.ts';

type Options = {
  /** Names this server in the prober's key. */
  readonly name: string;
  readonly probe: HealthProbe;
  /** Decrypts the headers of checks. */
  readonly secretKeys: SecretKeys;
  /** A stand-alone gateway needs these if the cluster has users. */
  readonly credentials?: Credentials | undefined;
};

const CLOSE_MS = 1500;

/** Stands for election from its construction until `close`, and runs all checks while it is elected. */
export class HealthChecks {
  readonly #session: ServerSession;
  readonly #options: Options;
  readonly #closed = new AbortController();
  readonly #ended: Promise<void>;
  #prober: Prober | undefined;

  constructor(context: RegistryContext, options: Options) {
    this.#session = new ServerSession(context, options.credentials);
    this.#options = { ...options, probe: withHeaders(this.#session, options.secretKeys, options.probe) };
    const { signal } = this.#closed;
    const candidate = {
      election: PROBER_ELECTION,
      name: options.name,
      enter: this.#enter.bind(this),
      start: this.#start.bind(this),
    };
    this.#ended = this.#session.repeat(
      'cannot stand for election as the prober of health checks',
      signal,
      () => campaign(this.#session, candidate, signal),
    );
  }

  get isElected(): boolean {
    return this.#prober !== undefined;
  }

  /** How many checks this server runs. */
  get size(): number {
    return this.#prober?.size ?? 0;
  }

  /** Stops probing and hands the office over. It does not wait long for a store that is away. */
  async close(): Promise<void> {
    this.#closed.abort();
    await waitAtMost(this.#session.context.clock, CLOSE_MS, this.#ended);
  }

  #enter(lease: bigint, signal: AbortSignal): void {
    const examine = createExaminer(this.#session, this.#options.probe);
    void answerQuestions(this.#session, lease, examine, signal);
  }

  #start(fence: readonly Compare[], lease: bigint, signal: AbortSignal): () => number {
    const prober = new Prober(this.#session, this.#options.probe, fence, lease);
    this.#prober = prober;
    const instances = new CheckedInstances(this.#session, (name, kv) => prober.set(name, kv), signal);
    this.#session.context.log.info({}, 'this server now runs the health checks');
    onAbort(signal, () => {
      prober.close();
      this.#prober = undefined;
      this.#session.context.log.info({}, 'this server no longer runs the health checks');
    });
    return () => instances.revision;
  }
}
