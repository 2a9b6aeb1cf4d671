import { sleep } from '@muster/base';
import type { AnswerFrame, ConfigSelection } from '@muster/contract';
import type { Client } from '../../client.ts';
import type { ConfigStep, ConfigValue } from '../../config/config-feed.ts';
import { readEarlierValues } from '../../config/earlier-values.ts';
import { describeInvalid, type LiveConfig } from '../../config/live-config.ts';
import { ReaderFeed } from '../../config/reader-feed.ts';
import { closedError, MusterError } from '../../core/errors.ts';
import type { Logger } from '../../core/events.ts';
import {
  CACHE_FALLBACK_MS,
  CONFIG_IGNORED,
  CONFIG_PROGRESS_MS,
  CONFIG_REASON_CHARS_MAX,
} from '../../core/limits.ts';
import type { StandardSchema } from '../../kv/codec.ts';
import type { Connection } from '../../transport/connection.ts';
import { isSameStore } from '../discovery/cached-view.ts';
import { nodeClock } from '../process/node-clock.ts';
import { adviseRepair } from './advice.ts';
import { listIgnoredPaths } from './ignored-paths.ts';
import { checkForReader, type ValueRefusal } from './refusals.ts';
import { describeNewRounding } from './rounded-numbers.ts';
import type { SavedConfig, SavedValue } from './saved-config.ts';
import { TriedConfig } from './tried-config.ts';

type ReaderOptions<T> = {
  readonly client: Pick<Client, 'kv'>;
  readonly connection: Connection;
  readonly logger: Logger;
  readonly schema: StandardSchema<T> | undefined;
  /** Returns the selection with the instances that the client has now. */
  readonly select: () => ConfigSelection;
  /** Whether one of those instances is busy, and does not report its answers. */
  readonly isUncounted: () => boolean;
  /** Where promoted values are saved, and what was there at the start. */
  readonly cache: SavedConfig | undefined;
  readonly saved: SavedValue | undefined;
  readonly onClosed: () => void;
};

type Answer = Pick<AnswerFrame, 'state' | 'reason' | 'fields' | 'ignored'>;

type Verdict<T> = { readonly value: T; readonly ignored: readonly string[] } | ValueRefusal;

const LOST = 'it is missing since the registry was wiped or restored: write it again';
const LAPSED = 'the registry no longer watches the value on trial, so the promoted one is used';

const refuseInOwnWords = (reason: string): Answer => ({ state: 'refused', reason, fields: [] });

/** A frame that is too large would end the socket. */
const fits = (fields: Answer['fields']): fields is readonly string[] =>
  fields?.every((name) => name.length <= CONFIG_IGNORED.charsMax) === true;

/**
 * Follows configurations for a program, and answers for it. It handles one step at a time. The protocol is by state, so of the
 * steps that come meanwhile only the last one waits, together with the take before it if it is an offer.
 */
export class ProgramReader<T> {
  readonly #started = Promise.withResolvers<LiveConfig<T>>();
  /** Resolves when a value is in use. After a rejection the reader is closed. */
  readonly started = this.#started.promise;
  readonly #options: ReaderOptions<T>;
  readonly #names: readonly string[];
  readonly #config: TriedConfig<T>;
  readonly #feed: ReaderFeed;
  /** It exists while the saved value waits for the registry's first answer. */
  readonly #answered: AbortController | undefined;
  /** The saved value, until it has been tried. */
  #saved: SavedValue | undefined;
  /** The answer for the value in use. A reconnection repeats it, and calls no listener. */
  #taken: Answer | undefined;
  #waiting: ConfigStep[] = [];
  /** The server's last step, which is the one whose answer it awaits. */
  #latest: ConfigStep | undefined;
  #isBusy = false;
  #isClosed = false;
  #refusal: string | undefined;
  /** The latest removal of the saved value. */
  #removal: Promise<void> | undefined;

  constructor(options: ReaderOptions<T>) {
    const selection = options.select();
    this.#options = options;
    this.#names = selection.names;
    this.#saved = options.saved;
    this.#config = new TriedConfig(selection.names, options.logger, () => this.close());
    this.#feed = new ReaderFeed(options.connection, selection, nodeClock, {
      getValue: () => this.#config.source ?? this.#saved,
      onStep: (step) => this.#enqueue(step),
      onLapse: () => options.logger.warn(`Muster: config/${this.#names}: ${LAPSED}`),
      onWithdrawal: () => this.#dropSaved(),
      onFailed: (error) => this.#onFailed(error),
    });
    if (!options.saved) return;

    this.#answered = new AbortController();
    void this.#startUnanswered(options.saved, this.#answered.signal);
  }

  /** Tells the server the present instances, and the value in use. */
  renew(): void {
    this.#feed.renew(this.#options.select());
  }

  /** Leaves in order. */
  close(error?: MusterError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#waiting = [];
    this.#answered?.abort();
    this.#feed.close();
    this.#options.onClosed();
    if (this.#config.source) this.#started.resolve(this.#config);
    else void this.#rejectStart(error ?? closedError('the configuration'));
  }

  /** The rejection may end the process, which must not leave a withdrawn value in its cache. */
  async #rejectStart(error: MusterError): Promise<void> {
    await this.#removal;
    this.#started.reject(error);
  }

  #dropSaved(): void {
    this.#answered?.abort();
    this.#saved = undefined;
    this.#waiting = [];
    this.#removal = this.#options.cache?.remove();
  }

  #onFailed(error: MusterError): void {
    if (error.code === 'CLOSED' || !this.#config.source) return this.close(error);
    if (error.message === this.#refusal) return;

    this.#refusal = error.message;
    const text = `config/${this.#names} cannot be followed; keeping its last value: ${error.message}`;
    this.#options.logger.warn(`Muster: ${text}`);
  }

  /** Starts with the saved value if the registry does not answer soon. */
  async #startUnanswered({ savedAt }: SavedValue, answered: AbortSignal): Promise<void> {
    await sleep(nodeClock, CACHE_FALLBACK_MS, answered);
    if (answered.aborted) return;

    this.#isBusy = true;
    if (await this.#takeSaved()) {
      const saved = `the value saved at ${new Date(savedAt).toISOString()} in ${this.#options.cache?.path}`;
      this.#options.logger.warn(
        `Muster: the registry has not sent config/${this.#names} yet, so ${saved} is used`,
      );
      this.#started.resolve(this.#config);
    } else this.renew();
    await this.#handleWaiting();
  }

  #enqueue(step: ConfigStep): void {
    this.#answered?.abort();
    this.#refusal = undefined;
    this.#latest = step;
    const takes = step.step === 'offer' ? this.#waiting.filter((earlier) => earlier.step !== 'offer') : [];
    this.#waiting = [...takes, step];
    if (!this.#isBusy) void this.#handleWaiting();
  }

  async #handleWaiting(): Promise<void> {
    this.#isBusy = true;
    const progress = setInterval(() => this.#askForTime(), CONFIG_PROGRESS_MS).unref();
    for (let step = this.#waiting.shift(); step; step = this.#waiting.shift()) {
      if (step.step === 'offer') await this.#onOffer(step);
      else if (step.step === 'take') await this.#onTake(step);
      else await this.#onKeep(step);
    }
    clearInterval(progress);
    this.#isBusy = false;
  }

  #askForTime(): void {
    const step = this.#latest;
    if (step && step.step !== 'keep')
      this.#answer(step, { state: step.step === 'offer' ? 'checking' : 'taking' });
  }

  async #onOffer(offer: ConfigStep): Promise<void> {
    const verdict = await this.#checkOffer(offer);
    if ('reason' in verdict) this.#answer(offer, { state: 'refused', ...verdict });
    else this.#answer(offer, { state: 'accepted', ignored: verdict.ignored });
  }

  async #onTake(step: ConfigStep): Promise<void> {
    const answer = this.#isLost(step) ? refuseInOwnWords(LOST) : await this.#take(step);
    this.#answer(step, answer);
    const reason = answer.state === 'refused' ? answer.reason : undefined;
    if (reason !== undefined && !this.#config.source && !(await this.#takeEarlier(step)))
      return this.close(this.#createInvalidError(step, reason));
    if (this.#isClosed) return;

    this.#config.setInvalid(step, reason ?? step.reason);
    this.#started.resolve(this.#config);
  }

  async #onKeep(step: ConfigStep): Promise<void> {
    // Without the saved value's tag, the server sends its own value.
    if (!this.#config.source && !(await this.#takeSaved())) return this.renew();
    this.#config.setInvalid(step, step.reason ?? LOST);
    this.#started.resolve(this.#config);
  }

  /** The server recognises a lost value by its tag. One that was saved before there were tags has only its epoch. */
  #isLost(step: ConfigStep): boolean {
    const { saved } = this.#options;
    const isSavedTheLast = (this.#config.source ?? this.#saved) === saved;
    if (!saved || !isSavedTheLast || saved.tag || saved.isForeign) return false;
    return step.text === undefined && saved.text !== undefined && !isSameStore(step, saved);
  }

  /** Takes the latest valid value before `refused`, or else the saved one. Returns whether there was any. */
  async #takeEarlier(refused: ConfigStep): Promise<boolean> {
    const { client, select } = this.#options;
    const isDeleted = refused.text === undefined;
    for await (const earlier of isDeleted ? [] : readEarlierValues(client, select(), refused)) {
      if (this.#isClosed || (await this.#take(earlier)).state !== 'refused') break;
    }
    if (!this.#config.source && (this.#saved?.isForeign || !(await this.#takeSaved()))) return false;
    this.renew();
    return true;
  }

  /** Returns whether there is a saved value that the schema accepts. */
  async #takeSaved(): Promise<boolean> {
    if (this.#saved) await this.#take(this.#saved);
    this.#saved = undefined;
    return this.#config.source !== undefined;
  }

  async #take(source: ConfigValue): Promise<Answer> {
    const config = this.#config;
    const removal = this.#removal;
    if (this.#taken && source.text === config.source?.text) config.set(source, config.value);
    else {
      const verdict = await this.#check(source);
      if ('reason' in verdict) return { state: 'refused', ...verdict };
      if (this.#isClosed) return refuseInOwnWords('the reader has left');
      const reason = await config.try(source, verdict.value);
      this.#taken = reason
        ? { state: 'failed', reason, fields: [] }
        : { state: 'taken', ignored: verdict.ignored };
    }

    const isWithdrawn = removal !== this.#removal;
    if (!source.trial && !isWithdrawn && source !== this.#options.saved) this.#options.cache?.save(source);
    return this.#taken;
  }

  /** Only an offer is refused for a number that would be rounded, so that a promoted value keeps no program from starting. */
  async #checkOffer(offer: ConfigValue): Promise<Verdict<T>> {
    const verdict = await this.#check(offer);
    if ('reason' in verdict) return verdict;

    return describeNewRounding(offer.text ?? '', this.#config.source?.text ?? '', verdict.value) ?? verdict;
  }

  async #check({ text }: ConfigValue): Promise<Verdict<T>> {
    let written: unknown;
    try {
      written = text === undefined ? undefined : JSON.parse(text);
    } catch {
      // Only a cache that somebody has edited holds such a text.
      return { reason: 'it is not JSON', fields: [] };
    }
    const checked = await checkForReader(written, this.#options.schema);
    return 'reason' in checked ? checked : { ...checked, ignored: listIgnoredPaths(written, checked.value) };
  }

  #answer({ tag }: ConfigStep, { state, reason, fields, ignored = [] }: Answer): void {
    const why = reason && {
      reason: reason.slice(0, CONFIG_REASON_CHARS_MAX),
      ...(fits(fields) && { fields }),
    };
    const uncounted = this.#options.isUncounted();
    this.#feed.answer({ tag, state, uncounted, ...why, ...(ignored.length > 0 && { ignored }) });
  }

  #createInvalidError(step: ConfigStep, reason: string): MusterError {
    const remedy = adviseRepair(this.#options.select(), step);
    return new MusterError('INVALID_CONFIG', `${describeInvalid(this.#names, step, reason)}; ${remedy}`);
  }
}
