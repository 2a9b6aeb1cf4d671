import { DEADLINES } from '../core/deadlines.ts';
import type { ConfigAnswer, ConfigSubscription, EntryValue, Host, ReaderName } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import type { ConfigSpec, ServiceSpec } from '../core/service-spec.ts';

/** What the registry wants of one reader for one entry of `configs`. */
export class ConfigEntry {
  readonly spec: ConfigSpec;
  /** The value to use now, which is the promoted one unless the reader takes part in a trial. */
  wanted: EntryValue | undefined;
  promoted: EntryValue | undefined;
  /** The value to check, until that is answered or withdrawn. */
  offer: EntryValue | undefined;
  /** Why the registry refuses to tell the value. */
  refusal: string | undefined;
  /** When the promoted text has last changed. */
  promotedAtMs = Number.NEGATIVE_INFINITY;

  readonly #loop: MainLoop;
  #subscription: ConfigSubscription | undefined;
  /** The last answers for the value to use, and for the latest that was heard. */
  readonly #answers = new Map<EntryValue, ConfigAnswer>();
  /** The latest offer or value to take. */
  #heard: EntryValue | undefined;
  #isUncounted = false;
  #newsAtMs = Number.NEGATIVE_INFINITY;

  constructor(loop: MainLoop, spec: ConfigSpec) {
    this.spec = spec;
    this.#loop = loop;
  }

  /** When the other entries have had time to hear of the same revision. */
  get gatheredAtMs(): number {
    return this.#newsAtMs + DEADLINES.config.gatherMs;
  }

  /** Whether a change has offered a value or has put it on trial, and has not ended. */
  get hasOpenChange(): boolean {
    return this.#heard !== this.wanted || this.wanted?.isTrial === true;
  }

  /** The versions of the value on offer or on trial, if its change wants to know whether the instance's answers are counted. */
  get question(): string | undefined {
    return this.#heard?.needsEvidence ? this.#heard.versions : undefined;
  }

  open(
    host: Host,
    service: ServiceSpec,
    reader: ReaderName | undefined,
    saved: EntryValue | undefined,
    onWithdrawal: () => void,
  ): void {
    this.#subscription = host.registry.followConfig(service, this.spec, {
      reader,
      saved,
      onOffer: (value) => {
        this.#hear(value);
        this.offer = value;
      },
      onTake: (value) => this.#take(value),
      onWithdrawal: () => {
        this.#heard = this.wanted = this.promoted = this.offer = undefined;
        onWithdrawal();
        this.#loop.wake();
      },
      onLapse: () =>
        host.say(
          `${service.key} returns to the promoted ${this.spec.source.join(', ')}, because the registry no longer watches the trial`,
        ),
      onRefusal: (reason) => {
        if (reason !== this.refusal)
          host.say(`${service.key} does not get the registry's ${this.spec.source.join(', ')}: ${reason}`);
        this.refusal = reason;
        this.#loop.wake();
      },
    });
  }

  /** Sends an answer if it is news. A value that was taken stays so while the program restarts. */
  answer(value: EntryValue, answer: ConfigAnswer): void {
    const last = this.#answers.get(value)?.state;
    if (last === answer.state || (last === 'taken' && answer.state === 'taking')) return;
    this.#answers.set(value, answer);
    this.#send(value, answer);
  }

  /** Adds this to all further answers. If it is news, the last answer to the `question` is sent again. */
  noteUncounted(isUncounted: boolean): void {
    if (isUncounted === this.#isUncounted) return;
    this.#isUncounted = isUncounted;

    const value = this.#heard;
    const answer = value?.needsEvidence && this.#answers.get(value);
    if (value && answer) this.#send(value, answer);
  }

  nameInstance(id: string): void {
    this.#subscription?.nameInstance(id);
  }

  close(): void {
    this.#subscription?.close();
    this.#subscription = undefined;
  }

  #send(value: EntryValue, answer: ConfigAnswer): void {
    this.#subscription?.answer(value, this.#isUncounted ? { ...answer, isUncounted: true } : answer);
  }

  #take(value: EntryValue): void {
    this.#hear(value);
    this.wanted = value;
    this.offer = undefined;
    if (value.isTrial) return;

    if (value.text !== this.promoted?.text) this.promotedAtMs = this.#loop.nowMs;
    this.promoted = value;
  }

  /** News that keeps coming does not prolong the wait for the other entries. */
  #hear(value: EntryValue): void {
    const { text } = value;
    const { nowMs } = this.#loop;
    this.#heard = value;
    for (const known of this.#answers.keys())
      if (known !== value && known !== this.wanted) this.#answers.delete(known);
    if (text !== this.wanted?.text && nowMs > this.gatheredAtMs) this.#newsAtMs = nowMs;
    if (text !== this.wanted?.text) this.refusal = undefined;
    this.#loop.wake();
  }
}
