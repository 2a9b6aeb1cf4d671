import type { Configs, ConfigValues, Host } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import type { Delivery } from '../instance/instance.ts';
import { Checks, type Verdict } from './checks.ts';
import type { Failures } from './failures.ts';
import { haveSameTexts, isComplete, NO_VALUE } from './values.ts';

/** What the replicas of one `ServiceSpec` know together: which values have worked, have passed their checks, or have failed. */
export class History {
  readonly spec: ServiceSpec;
  /** They outlast the spec, so that `musterd restart` does not start with a value that has failed. */
  readonly failures: Failures;
  /** The last promoted values that have worked, here or in an earlier process. Until any have, these are the first that passed the checks. */
  working: ConfigValues;

  readonly #configs: Configs;
  readonly #checks: Checks;

  constructor(loop: MainLoop, { configs }: Host, spec: ServiceSpec, failures: Failures) {
    this.spec = spec;
    this.failures = failures;
    this.working = spec.configs.map((entry) => configs.readSaved(spec, entry) ?? NO_VALUE);
    this.#configs = configs;
    this.#checks = new Checks(loop, configs, spec);
  }

  get hasFallback(): boolean {
    return isComplete(this.working);
  }

  /** Returns `undefined` while the checks run. Values that have worked need none. */
  findVerdict(values: ConfigValues): Verdict | undefined {
    return haveSameTexts(values, this.working) ? { refusal: undefined } : this.#checks.findVerdict(values);
  }

  /** Prepares the start of a program with promoted values that have passed the checks. A job cannot show more, and must not run twice. */
  admit(values: ConfigValues): Delivery {
    if (!this.hasFallback || this.spec.kind === 'job' || haveSameTexts(values, this.working))
      this.noteWorking(values);
    return { values, isOnProbation: !haveSameTexts(values, this.working) };
  }

  /** Takes only promoted values. */
  noteWorking(values: ConfigValues): void {
    if (values.every((value, index) => value === this.working[index])) return;
    this.working = values;
    for (const [index, entry] of this.spec.configs.entries())
      this.#configs.save(this.spec, entry, values[index] ?? NO_VALUE);
  }

  /** Ends the cached value of the entry with this index. */
  withdraw(index: number): void {
    this.noteWorking(this.working.with(index, NO_VALUE));
  }

  cancelChecks(): void {
    this.#checks.cancel();
  }
}
