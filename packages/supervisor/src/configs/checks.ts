import { DEADLINES } from '../core/deadlines.ts';
import type { ConfigValues, Fault, LocalConfigs, RunningCommand } from '../core/host.ts';
import type { MainLoop, Task } from '../core/main-loop.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import { areSameVersions, describeFault } from './values.ts';

/** The outcome of a check. A `refusal` quotes no secret. */
export type CheckOutcome = { readonly refusal: string | undefined };

/** A command with a time limit. */
export class TimedCommand {
  /** When the command has ended, or was cancelled. */
  endedAtMs: number | undefined;
  fault: Fault | undefined;

  readonly #loop: MainLoop;
  readonly #command: RunningCommand;
  readonly #name: string;
  readonly #outcome: Task<Fault | undefined>;
  readonly #startedAtMs: number;

  /** `name` is the command's field, such as `check`. */
  constructor(loop: MainLoop, command: RunningCommand, name: string) {
    this.#loop = loop;
    this.#command = command;
    this.#name = name;
    this.#outcome = loop.track(command.fault);
    this.#startedAtMs = loop.nowMs;
    loop.add(this);
  }

  advance(): boolean {
    const { commandMs } = DEADLINES.config;
    if (this.#outcome.isDone) this.#end(this.#outcome.value);
    else if (this.#loop.hasReached(this.#startedAtMs + commandMs))
      this.cancel(`did not end within ${commandMs / 1000} s`);
    return this.endedAtMs !== undefined;
  }

  cancel(outcome = 'was cancelled'): void {
    if (this.endedAtMs !== undefined) return;
    this.#command.cancel();
    this.#end({ reason: `its ${this.#name} ${outcome}` });
  }

  #end(fault: Fault | undefined): void {
    this.fault = fault;
    this.endedAtMs = this.#loop.nowMs;
    this.#loop.remove(this);
  }
}

type Check = { readonly values: ConfigValues; readonly command: TimedCommand };

/** Runs the checks of a service, once for all of its replicas. */
export class ConfigChecks {
  readonly #loop: MainLoop;
  readonly #configs: LocalConfigs;
  readonly #spec: ServiceSpec;
  /** The oldest is first. */
  #recent: Check[] = [];

  constructor(loop: MainLoop, configs: LocalConfigs, spec: ServiceSpec) {
    this.#loop = loop;
    this.#configs = configs;
    this.#spec = spec;
  }

  /** Returns `undefined` while the check runs. A refusal holds only for some seconds, because its cause may lie outside the values. */
  findVerdict(values: ConfigValues): CheckOutcome | undefined {
    this.#recent = this.#recent.filter((check) => !this.#isStale(check));
    const known = this.#recent.find((check) => areSameVersions(check.values, values));
    const { endedAtMs, fault } = (known ?? this.#start(values)).command;
    if (endedAtMs === undefined) return undefined;
    return { refusal: fault && describeFault(fault, values) };
  }

  cancel(): void {
    for (const { command } of this.#recent.splice(0)) command.cancel();
  }

  #isStale({ command: { fault, endedAtMs = 0 } }: Check): boolean {
    return fault !== undefined && this.#loop.hasReached(endedAtMs + DEADLINES.refusedMs);
  }

  #start(values: ConfigValues): Check {
    // A replica waits for two checks: that of an offer, and that of the values to take. A start may need those of its fallbacks too.
    const limit = 2 * this.#spec.replicas + 4;
    if (this.#recent.length >= limit) this.#recent.shift()?.command.cancel();

    const command = new TimedCommand(this.#loop, this.#configs.check(this.#spec, values), 'check');
    const check = { values, command };
    this.#recent.push(check);
    return check;
  }
}
