import type { ConfigValues, EntryValue } from '../core/host.ts';
import type { SupervisedInstance } from '../instance/instance.ts';
import type { ConfigEntry } from './entry.ts';
import type { ValueFailure } from './failures.ts';
import type { ValueHistory } from './history.ts';
import { hasTrial, isComplete, listChanged, NO_VALUE } from './values.ts';

type Candidates = readonly (EntryValue | undefined)[];

/** Chooses among the values that the registry names and those that have worked. It changes nothing. */
export class ValueChooser {
  readonly #entries: readonly ConfigEntry[];
  readonly #history: ValueHistory;

  constructor(entries: readonly ConfigEntry[], history: ValueHistory) {
    this.#entries = entries;
    this.#history = history;
  }

  /** Returns the promoted values, and the fallback in place of each that is unknown or has failed. */
  findNewest(): ConfigValues {
    const fallback = this.#findFallback();
    return this.#entries.map(({ promoted }, index) =>
      this.#chooseUsable([promoted], [fallback[index], promoted]),
    );
  }

  /** Lists what a program may start with, the best first. While `retreats`, newer values wait for a change of their own, which has the lock and a proof. */
  listStarts(retreats: boolean): ConfigValues[] {
    const { spec, working, started = [], hasFallback } = this.#history;
    const latest = this.#entries.map(({ promoted }, index) => promoted ?? working[index] ?? NO_VALUE);
    // A job's success would hide that it has run with outdated values.
    if (spec.kind === 'job') return [latest].filter(isComplete);

    const starts = [...(retreats && hasFallback ? [] : [this.findNewest()]), this.#findFallback(), started];

    // The cause of a refusal may lie outside the values, and may pass.
    if (latest.every((value) => this.findFailure(value)?.state !== 'failed')) starts.push(latest);
    return starts.filter((values) => values.length > 0 && isComplete(values));
  }

  /** Returns the values that the instance should have. In place of one that has failed, it keeps its own if that is sound. */
  findTarget({ delivery, isRunning, hasServed }: SupervisedInstance): ConfigValues {
    const isSound = isRunning && hasServed && !delivery.isUnproven;
    const sound = isSound ? delivery.values : this.#findFallback();
    return this.#entries.map(({ wanted, promoted }, index) =>
      this.#chooseUsable([wanted, promoted], [sound[index]]),
    );
  }

  /** Tells whether a change from the values `before` has lost its purpose, as after a rollback. A change that is only outdated is finished first. */
  isWithdrawn(values: ConfigValues, before: ConfigValues): boolean {
    return this.#entries.some(({ wanted, promoted }, index) => {
      const value = values[index] ?? NO_VALUE;
      const { text } = this.#chooseUsable([wanted, promoted], [value]);
      return text !== value.text && (value.isTrial || text === before[index]?.text);
    });
  }

  /** Returns those of the values that have shown the least: those on trial, or else those that have never worked, or else those that have never started a program. */
  listSuspects(values: ConfigValues): EntryValue[] {
    if (hasTrial(values)) return values.filter(({ isTrial }) => isTrial);

    const { working, started = working } = this.#history;
    const unproven = this.keepCurrent(listChanged(values, working));
    return unproven.length > 0 ? unproven : listChanged(values, started);
  }

  /** Leaves out the values that no program would get again. */
  keepCurrent(values: ConfigValues): EntryValue[] {
    const current = this.#listCurrentVersions();
    return values.filter(({ versions }) => current.includes(versions));
  }

  findFailure(value: EntryValue): ValueFailure | undefined {
    const { failures } = this.#history;
    return failures.isSuspect(value) ? failures.find(value, this.#listCurrentVersions()) : undefined;
  }

  #findFallback(): ConfigValues {
    const { working, started } = this.#history;
    return working.map((value, index) => this.#chooseUsable([value], [started?.[index], value]));
  }

  /** Returns the first of `candidates` that exists and has not failed, or else the first of `fallbacks` that exists. */
  #chooseUsable(candidates: Candidates, fallbacks: Candidates): EntryValue {
    const usable = candidates.filter((value) => value && !this.findFailure(value));
    return [...usable, ...fallbacks].find((value) => value?.text !== undefined) ?? NO_VALUE;
  }

  /** A value that a program has got only by a reload counts too, because the next start would get it. */
  #listCurrentVersions(): string[] {
    const { working, started = working } = this.#history;
    const current = listChanged(working, started).map(({ versions }) => versions);
    for (const { wanted, promoted } of this.#entries) {
      if (wanted) current.push(wanted.versions);
      if (promoted) current.push(promoted.versions);
    }
    return current;
  }
}
