/** The supervisor's `InstanceListing` on the SDK. An instance has one entry, with one id, from before its start until after its end. */
import { setTimeout as pause } from 'node:timers/promises';
import { CUT_REASON } from '@muster/calls/finish';
import { type AnswerSource, type InstancePut, parseSeconds } from '@muster/contract';
import type { Lease, Registration } from '@muster/sdk';
import { deregisterInstance, getInstance, putInstance, send } from '@muster/sdk/admin';
import { reportAnswers } from '@muster/sdk/answer-reports';
import type { InternalRegistration } from '@muster/sdk/core-client';
import { REGISTRATION_TTL_MS } from '@muster/services';
import {
  type AnswerReporter,
  DEADLINES,
  type DrainPolicy,
  type InstanceListing,
  type ListingState,
  type ServiceSpec,
} from '@muster/supervisor';
import { describeRefusal } from '../client/registry-client.ts';
import type { Access, SharedClient } from './agent.ts';

/** The registry refuses a longer reason. */
const REASON_CHARS_MAX = 500;

const UNLISTED: InstanceListing = {
  async update() {},
  async drain() {},
  async announceCut() {},
  async close() {},
};

export function createListing(access: Access | undefined, spec: ServiceSpec, id: string): InstanceListing {
  if (!access?.mayRegister) return UNLISTED;
  const { agent } = access;
  return spec.kind === 'self-registering'
    ? new SharedListing(agent, spec, id)
    : new OwnListing(agent, spec, id);
}

/** The supervisor checks the health itself, which only `change` can set. */
type ChangeableRegistration = Registration & Pick<InternalRegistration, 'change'>;

/** The entry of a program that knows nothing of Muster. The SDK keeps it registered through outages. */
class OwnListing implements InstanceListing {
  readonly #agent: SharedClient;
  readonly #spec: ServiceSpec;
  readonly #id: string;
  readonly #ending = new AbortController();
  #registration: Promise<ChangeableRegistration> | undefined;
  #confirmed: Registration | undefined;

  constructor(agent: SharedClient, spec: ServiceSpec, id: string) {
    this.#agent = agent;
    this.#spec = spec;
    this.#id = id;
  }

  async update(state: ListingState): Promise<void> {
    try {
      const isFirst = this.#registration === undefined;
      this.#registration ??= this.#register().catch((error) => {
        this.#registration = undefined;
        throw error;
      });
      const registration = await this.#registration;

      const isListedSo = isFirst && state.status === 'starting' && state.health === 'unknown';
      if (!isListedSo && !this.#ending.signal.aborted)
        await registration.change(describeState(this.#spec, state));
    } catch (error) {
      if (this.#ending.signal.aborted) return;
      const advice = await describeRefusal(error, this.#spec.name, 'readwrite', this.#agent.registry.env);
      throw advice === undefined ? error : new Error(advice);
    }
  }

  async drain({ timeoutMs, lingerMs, refusesCalls }: DrainPolicy): Promise<void> {
    const registration = await this.#stopRegistering();
    if (!registration) return;
    if (refusesCalls) registration.change({ status: 'draining', weight: 0 }).catch(() => {});

    const drained = Promise.withResolvers<void>();
    const left = registration.drain({
      waitForObservers: timeoutMs > 0,
      timeout: `${timeoutMs}ms`,
      ...(lingerMs !== undefined && { linger: `${lingerMs}ms` }),
      stop: () => {
        drained.resolve();
        // The instance stays listed until `close`, which cuts this wait short.
        return new Promise(() => {});
      },
    });
    void left.then(() => drained.resolve());
    await drained.promise;
  }

  async announceCut(): Promise<void> {
    const registration = await this.#stopRegistering();
    await registration?.change({ healthReason: CUT_REASON }).catch(() => {});
  }

  async close(): Promise<void> {
    const registration = await this.#stopRegistering();
    await registration?.close();
  }

  reportAnswers(source: AnswerSource): AnswerReporter | undefined {
    return this.#confirmed && reportAnswers(this.#confirmed, source);
  }

  async #register(): Promise<ChangeableRegistration> {
    const { signal } = this.#ending;
    // The SDK would warn in its own words, and the port may be that of another project's registry.
    while (!(await this.#agent.isRegistryReachable()))
      await pause(DEADLINES.slowPollMs, undefined, { signal });
    signal.throwIfAborted();

    const { check, url, address, port, healthReason, ttl, warmup, ...description } = this.#spec.fields;
    const registration = await this.#agent.registry.muster.services.register({
      ...description,
      status: 'starting',
      health: 'unknown',
      name: this.#spec.name,
      id: this.#id,
      ...(ttl !== undefined && { ttl: `${parseSeconds(ttl) as number}s` }),
      ...(warmup !== undefined && { warmup: `${parseSeconds(warmup) as number}s` }),
      shutdown: false,
      signal,
    });
    this.#confirmed = registration;
    return registration as ChangeableRegistration;
  }

  /** Gives up a registration that the registry has not confirmed, and returns one that it has. */
  async #stopRegistering(): Promise<ChangeableRegistration | undefined> {
    this.#ending.abort();
    return this.#registration?.catch(() => undefined);
  }
}

/**
 * The entry of a program that registers itself. The supervisor writes it only before the program runs and after a failure. It does so
 * with single requests, because a registration of the SDK would take the entry back from the program.
 */
class SharedListing implements InstanceListing {
  readonly #agent: SharedClient;
  readonly #spec: ServiceSpec;
  readonly #name: Parameters<typeof putInstance>[0];
  #lease: Lease | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(agent: SharedClient, spec: ServiceSpec, id: string) {
    this.#agent = agent;
    this.#spec = spec;
    this.#name = { service: spec.name, id, lane: spec.fields.lane };
  }

  update(state: ListingState): Promise<void> {
    this.#writing = this.#writing.then(() => this.#write(state)).catch(() => {});
    return this.#writing;
  }

  async drain(): Promise<void> {}

  async announceCut(): Promise<void> {}

  async close(): Promise<void> {
    await this.#writing;
    await send(this.#agent.registry.muster, deregisterInstance(this.#name)).catch(() => {});
    this.#revoke(this.#lease);
  }

  async #write({ status, reason }: ListingState): Promise<void> {
    if (!(await this.#agent.isRegistryReachable())) return;
    const { muster } = this.#agent.registry;
    const { version, zone, lane } = this.#spec.fields;
    const previous = this.#lease;
    this.#lease = await muster.leases.grant(`${REGISTRATION_TTL_MS}ms`);

    const fields = {
      status,
      healthReason: shortenReason(reason),
      version,
      zone,
      lane,
      leaseId: this.#lease.id,
    };
    const request = putInstance(this.#name, fields as InstancePut);
    if (status === 'down') await this.#amend(fields as InstancePut).catch(() => {});

    // A quick program may have registered already, so `starting` replaces only an entry of the supervisor.
    if (status === 'starting' && previous)
      await send(muster, deregisterInstance(this.#name, previous.id)).catch(() => {});
    const headers = status === 'starting' ? { 'if-none-match': '*' } : {};
    await send(muster, { ...request, headers }).finally(() => this.#revoke(previous));
  }

  /** Writes under the entry's present lease. The events then show a change of its status, and not only a new registration. */
  async #amend(fields: InstancePut): Promise<void> {
    const { muster } = this.#agent.registry;
    const { leaseId, ttl } = (await send(muster, getInstance(this.#name))).body;
    if (leaseId && ttl) await send(muster, putInstance(this.#name, { ...fields, leaseId, ttl }));
  }

  #revoke(lease: Lease | undefined): void {
    lease?.revoke().catch(() => {});
  }
}

/** Returns the fields that change during an instance's life. An `undefined` among them removes the field. */
function describeState({ fields }: ServiceSpec, { status, url, health, reason }: ListingState) {
  const isPassing = health === 'passing';
  const described = {
    status: status === 'up' ? (fields.status ?? status) : status,
    health: isPassing ? (fields.health ?? health) : health,
    healthReason: shortenReason(reason) ?? (isPassing ? fields.healthReason : undefined),
    url,
    address: url && fields.address,
    port: url && fields.port,
  };
  return described as Pick<InstancePut, keyof typeof described>;
}

function shortenReason(reason: string | undefined): string | undefined {
  return reason?.slice(0, REASON_CHARS_MAX).toWellFormed();
}
