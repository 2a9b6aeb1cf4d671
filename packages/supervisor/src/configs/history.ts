import type { ConfigValues, EntryValue, Host, LocalConfigs, SavedEntry } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import type { DeliveredValues } from '../instance/instance-state.ts';
import type { StartTime } from '../instance/start-time.ts';
import { type CheckOutcome, ConfigChecks } from './checks.ts';
import type { Failures } from './failures.ts';
import { haveSameTexts, isComplete, NO_VALUE } from './values.ts';

/** What a service remembers beyond one `ServiceSpec`, so that `musterd restart` knows it too. */
export type Memory = {
  readonly failures: Failures;
  readonly startTime: StartTime;
};

/** What the replicas of one `ServiceSpec` know together: which values have worked, have passed their checks, or have failed. */
export class ValueHistory {
  readonly spec: ServiceSpec;
  readonly failures: Failures;
  /** The last promoted values that have worked, here or in an earlier process. Until a program has served, these are the last that passed the checks. */
  working: ConfigValues;
  /** The last promoted values with which a program has started and served. A program that serves on after a reload may still not start with its file. */
  started: ConfigValues | undefined;
  /** Whether a program of the service is known to have opened its port. */
  hasListened: boolean;

  readonly #configs: LocalConfigs;
  readonly #checks: ConfigChecks;
  readonly #startTime: StartTime;
  /** The cache may be that of another release, with other checks. */
  #isWorkingChecked = false;
  #savedStartMs = 0;

  constructor(loop: MainLoop, { configs }: Host, spec: ServiceSpec, { failures, startTime }: Memory) {
    this.spec = spec;
    this.failures = failures;
    this.#configs = configs;
    this.#checks = new ConfigChecks(loop, configs, spec);
    this.#startTime = startTime;

    const saved = spec.configs.map((entry): SavedEntry => configs.readSaved(spec, entry) ?? NO_VALUE);
    this.working = saved.map(({ lastStart, ...value }) => value);
    this.hasListened = saved.every(({ lastStart }) => lastStart?.kind === spec.kind);
    if (!this.hasListened) return;

    this.started = this.working.map((value, index) => saved[index]?.lastStart?.value ?? value);
    this.#savedStartMs = saved[0]?.lastStart?.tookMs ?? 0;
    startTime.lastMs ||= this.#savedStartMs;
  }

  get hasFallback(): boolean {
    return isComplete(this.working);
  }

  /** Returns `undefined` while the checks run. Values that have worked in this process need none. */
  findVerdict(values: ConfigValues): CheckOutcome | undefined {
    const isKnown = this.#isWorkingChecked && haveSameTexts(values, this.working);
    return isKnown ? { refusal: undefined } : this.#checks.findVerdict(values);
  }

  /** Prepares the start of a program with promoted values that have passed the checks. */
  admit(values: ConfigValues): DeliveredValues {
    if (!this.started || haveSameTexts(values, this.working)) this.noteWorking(values);
    return this.prepareStart(values);
  }

  /** Only a program that has served once is tried again with other values. Any other may be a job, and must not run twice. */
  prepareStart(values: ConfigValues): DeliveredValues {
    return { values, isUnproven: this.started !== undefined && !haveSameTexts(values, this.started) };
  }

  /** Takes only promoted values. */
  noteWorking(values: ConfigValues): void {
    this.#isWorkingChecked = true;
    if (values.every((value, index) => value === this.working[index])) return;
    this.working = values;
    this.#save();
  }

  /** Notes that a program has started with the `working` values, and serves. */
  noteStart(): void {
    const { lastMs } = this.#startTime;
    if (this.started && haveSameTexts(this.working, this.started) && lastMs === this.#savedStartMs) return;
    this.started = this.working;
    this.#savedStartMs = lastMs;
    this.#save();
  }

  /** Ends the cached values of the entry with this index. */
  withdraw(index: number): void {
    this.working = this.working.with(index, NO_VALUE);
    this.started = undefined;
    this.#save();
  }

  cancelChecks(): void {
    this.#checks.cancel();
  }

  #save(): void {
    for (const [index, entry] of this.spec.configs.entries())
      this.#configs.save(
        this.spec,
        entry,
        this.#describe(this.working[index] ?? NO_VALUE, this.started?.[index]),
      );
  }

  #describe(working: EntryValue, started: EntryValue | undefined): SavedEntry {
    if (!started || working.text === undefined) return working;

    const lastStart = { kind: this.spec.kind, tookMs: this.#savedStartMs };
    return {
      ...working,
      lastStart: started.text === working.text ? lastStart : { ...lastStart, value: started },
    };
  }
}
