/** The supervisor's `ConfigSubscription` on the SDK. */
import { setTimeout as pause } from 'node:timers/promises';
import { type ConfigLayer, type ConfigSelection, DEFAULT_NAMESPACE } from '@muster/contract';
import {
  type ConfigStep,
  type ConfigValue as FeedValue,
  ReaderFeed,
  SOCKET_CONTEXTS,
  type SocketContext,
} from '@muster/sdk/config-feed';
import {
  type ConfigAnswer,
  type ConfigSpec,
  type ConfigSubscription,
  DEADLINES,
  type EntryValue,
  type FollowOptions,
  type ServiceSpec,
} from '@muster/supervisor';
import type { SharedClient } from './agent.ts';
import { findWrittenFormat } from './config-delivery.ts';

/** A rollout waits for a reader for as long as that repeats `checking` or `taking`. */
const PROGRESS_MS = 1_000;
const REASON_CHARS_MAX = 500;

/** A value keeps what the SDK knows of it, also in the cache. */
type Value = EntryValue & FeedValue;

export class SdkConfigSubscription implements ConfigSubscription {
  readonly #agent: SharedClient;
  readonly #spec: ServiceSpec;
  readonly #entry: ConfigSpec;
  readonly #following: FollowOptions;
  readonly #closing = new AbortController();
  readonly #progress = setInterval(() => this.#repeatProgress(), PROGRESS_MS).unref();
  /** The latest take and the latest offer, each with its answer. */
  readonly #steps: Partial<Record<'take' | 'offer', { readonly value: Value; answer?: ConfigAnswer }>> = {};
  #feed: ReaderFeed | undefined;
  #instanceId: string | undefined;
  /** The last promoted value that was taken. */
  #taken: Value | undefined;

  constructor(agent: SharedClient, spec: ServiceSpec, entry: ConfigSpec, following: FollowOptions) {
    this.#agent = agent;
    this.#spec = spec;
    this.#entry = entry;
    this.#following = following;
    this.#instanceId = following.reader?.instanceId;
    this.#taken = following.saved as Value | undefined;
    this.#subscribe().catch((error) => {
      if (!this.#closing.signal.aborted) following.onRefusal(error.message);
    });
  }

  answer(value: EntryValue, answer: ConfigAnswer): void {
    const step = Object.values(this.#steps).find((known) => known.value === value);
    if (!step) return;

    step.answer = answer;
    if (answer.state === 'taken' && !value.isTrial) this.#taken = step.value;
    this.#send(step.value, answer);
  }

  nameInstance(id: string): void {
    this.#instanceId = id;
    this.#feed?.renew(this.#select());
  }

  close(): void {
    this.#closing.abort();
    clearInterval(this.#progress);
    this.#feed?.close();
  }

  async #subscribe(): Promise<void> {
    const { signal } = this.#closing;
    // The SDK would warn in its own words, and the port may be that of another project's registry.
    while (!(await this.#agent.isRegistryReachable()))
      await pause(DEADLINES.slowPollMs, undefined, { signal });
    signal.throwIfAborted();

    const { connection, clock } = SOCKET_CONTEXTS.get(this.#agent.registry.muster) as SocketContext;
    this.#feed = new ReaderFeed(connection, this.#select(), clock, {
      getValue: () => this.#findValueInUse(),
      onStep: (step) => this.#receive(step),
      onLapse: () => this.#following.onLapse(),
      onWithdrawal: () => this.#following.onWithdrawal(),
      onFailed: ({ code, message }) => {
        if (code !== 'CLOSED') this.#following.onRefusal(message);
      },
    });
  }

  #select(): ConfigSelection {
    const { reader } = this.#following;
    const { lane } = this.#spec.fields;
    const format = this.#entry.target === undefined ? 'variables' : findWrittenFormat(this.#entry);
    const instances = [{ service: this.#spec.name, id: this.#instanceId ?? '' }];
    return {
      names: [...this.#entry.source],
      ns: this.#agent.registry.env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE,
      ...(lane && { lane }),
      ...(format && { format }),
      ...(reader && { reader: { id: reader.id, instances } }),
    };
  }

  /** A value that is being taken counts, so that a new subscription stays in its trial. */
  #findValueInUse(): Value | undefined {
    const { value, answer } = this.#steps.take ?? {};
    const isGivenUp = answer?.state === 'refused' || answer?.state === 'failed';
    return value && !isGivenUp ? value : this.#taken;
  }

  #receive({ step, reason, ...received }: ConfigStep): void {
    if (step === 'keep') {
      this.#keep(reason);
      return;
    }

    const value = convertValue(received);
    delete this.#steps.offer;
    this.#steps[step] = { value };
    if (step === 'offer') this.#following.onOffer(value);
    else this.#following.onTake(value);
  }

  /** The store has lost the value in use, which the reader goes on with. */
  #keep(reason: string | undefined): void {
    const value = this.#findValueInUse();
    if (value) this.#following.onTake(value);
    this.#following.onRefusal(reason ?? 'the registry has an older value');
  }

  #repeatProgress(): void {
    for (const { value, answer } of Object.values(this.#steps))
      if (answer?.state === 'checking' || answer?.state === 'taking') this.#send(value, answer);
  }

  #send({ tag }: Value, { state, reason, isUncounted }: ConfigAnswer): void {
    if (!this.#following.reader || tag === undefined) return;
    this.#feed?.answer({
      tag,
      state,
      ...(reason && { reason: reason.slice(0, REASON_CHARS_MAX).toWellFormed(), fields: [] }),
      ...(isUncounted && { uncounted: true }),
    });
  }
}

/** Lists the names of an entry that give its value nothing. An entry without any value says so itself. */
export function listMissingNames({ source }: ConfigSpec, value: EntryValue): string[] {
  const { text, layers } = value as Value;
  if (text === undefined) return [];
  return source.filter((name) => !layers.some((layer) => layer.name === name));
}

function convertValue(value: FeedValue): Value {
  const { text, layers, trial = false, secret = false } = value;
  return { ...value, text, versions: layers.map(formatLayer).join(' + '), isTrial: trial, isSecret: secret };
}

function formatLayer({ name, ns, lane, version }: ConfigLayer): string {
  const place = lane ? `@${ns}/${lane}` : ns === DEFAULT_NAMESPACE ? '' : `@${ns}`;
  return `${name}${place} v${version}`;
}
