import { DEADLINES } from '../core/deadlines.ts';
import { type ConfigValues, describeEnding } from '../core/host.ts';
import type { MainLoop, Task } from '../core/main-loop.ts';
import { Poller } from '../core/poll.ts';
import { type ConfigSpec, type ServiceSpec, speaksHttp, takesCalls } from '../core/service-spec.ts';
import { FiniteStateMachine } from '../core/state-machine.ts';
import type { SupervisedInstance } from '../instance/instance.ts';
import type { DeliveredValues } from '../instance/instance-state.ts';
import { TimedCommand } from './checks.ts';
import { describeFault } from './values.ts';

type ReloadState =
  /** The program is asked whether it answers without a server error, which it must then go on doing. */
  | 'asking'
  /** The files are replaced, and the program is told. The commands of several entries run one after another. */
  | 'telling'
  /** The program gets a moment to read its files. */
  | 'settling'
  /** That moment has passed, and the program has yet to read some of them. */
  | 'reading'
  /** The program has yet to show that it still serves. */
  | 'proving'
  /** The new files have failed, so the same steps follow with the old ones. */
  | 'undoing'
  | 'done';

/** Returns the entries whose files differ. */
function listChangedEntries(
  { configs }: ServiceSpec,
  values: ConfigValues,
  before: ConfigValues,
): ConfigSpec[] {
  return configs.filter((_, index) => values[index]?.text !== before[index]?.text);
}

export function canReload({ spec, isReady, delivery }: SupervisedInstance, values: ConfigValues): boolean {
  return isReady && listChangedEntries(spec, values, delivery.values).every(({ reload }) => reload);
}

/** Gives a running program new files. If it does not read them, or does not serve with them, it gets its old files back. */
export class Reload {
  /** Why the new files have failed. It quotes no secret. */
  fault: string | undefined;
  /** Whether the program does not serve with its old files either. */
  isBroken = false;
  /** Whether the fault is that the program has not read the new files. */
  isIgnored = false;

  readonly #loop: MainLoop;
  readonly #instance: SupervisedInstance;
  readonly #machine: FiniteStateMachine<ReloadState>;
  readonly #before: DeliveredValues;
  readonly #values: ConfigValues;
  readonly #baseline: Task<boolean>;
  #remaining: NonNullable<ConfigSpec['reload']>[] = [];
  /** The files that the program must read. */
  #dueFiles: readonly string[];
  #command: TimedCommand | undefined;
  #examination: Poller<{ readonly problem: string | undefined }> | undefined;
  #problem: string | undefined;
  #isCancelled = false;

  constructor(loop: MainLoop, instance: SupervisedInstance, values: ConfigValues) {
    this.#loop = loop;
    this.#instance = instance;
    this.#before = instance.delivery;
    this.#values = values;
    const targets = listChangedEntries(instance.spec, values, this.#before.values).map(
      ({ target }) => target,
    );
    this.#dueFiles = instance.loadedFiles.filter((file) => targets.includes(file));
    const isComparable = takesCalls(instance.spec) && speaksHttp(instance.spec);
    this.#baseline = loop.track(isComparable ? instance.answersWell() : Promise.resolve(false));
    this.#machine = new FiniteStateMachine<ReloadState>(loop, 'asking', {
      asking: { next: () => this.#awaitBaseline() },
      telling: { enter: () => this.#replaceFiles(), next: () => this.#detectEnd() ?? this.#tell() },
      settling: { next: () => this.#detectEnd() ?? this.#awaitSettling() },
      reading: { enter: () => this.#examine(), next: () => this.#detectEnd() ?? this.#awaitReading() },
      proving: { enter: () => this.#examine(), next: () => this.#detectEnd() ?? this.#awaitProof() },
      undoing: { enter: () => this.#excuseUnread(), next: () => 'telling' },
      done: { enter: () => this.#finish() },
    });
  }

  get isDone(): boolean {
    return this.#machine.state === 'done';
  }

  /** The caller stops the instance. */
  cancel(): void {
    this.#isCancelled = true;
    this.#loop.wake();
  }

  #awaitBaseline(): ReloadState | undefined {
    if (this.#isCancelled || !this.#instance.isRunning) return 'done';
    const isKnown = this.#baseline.isDone || this.#machine.hasLasted(DEADLINES.restart.baselineMs);
    return isKnown ? 'telling' : undefined;
  }

  #replaceFiles(): void {
    const values = this.fault === undefined ? this.#values : this.#before.values;
    const entries = listChangedEntries(this.#instance.spec, this.#values, this.#before.values);
    // Entries with the same signal or command share one reload.
    const reloads = new Map(entries.map(({ reload }) => [JSON.stringify(reload), reload]));
    this.#remaining = [...reloads.values()].filter((reload) => reload !== undefined);
    this.#command = undefined;

    this.#instance.delivery = { values, isUnproven: true };
    this.#problem = this.#instance.folder?.write(values)?.reason;
  }

  #tell(): ReloadState | undefined {
    const command = this.#command;
    if (command && command.endedAtMs === undefined) return undefined;
    if (command?.fault)
      this.#problem = describeFault(command.fault, [...this.#values, ...this.#before.values]);
    if (this.#problem !== undefined) return this.#fail(this.#problem);

    const { program, folder } = this.#instance;
    for (let reload = this.#remaining.shift(); reload; reload = this.#remaining.shift()) {
      if ('signal' in reload) program?.signal(reload.signal);
      else if (folder) {
        this.#command = new TimedCommand(this.#loop, folder.run(reload.command), 'reload');
        return undefined;
      }
    }
    return 'settling';
  }

  #awaitSettling(): ReloadState | undefined {
    if (!this.#machine.hasLasted(DEADLINES.restart.minReadyMs)) return undefined;
    return this.#listUnread().length > 0 ? 'reading' : 'proving';
  }

  #awaitReading(): ReloadState | undefined {
    // The requests of an examination reach a program that reads its files for each request.
    this.#examination?.takeNew(DEADLINES.slowPollMs);
    const unread = this.#listUnread();
    if (unread.length === 0) return 'settling';

    const limitMs = this.#instance.spec.startPeriodMs ?? DEADLINES.config.commandMs;
    if (!this.#machine.hasLasted(limitMs)) return undefined;

    this.isIgnored ||= this.fault === undefined;
    const causes = 'It may ignore the reload, lack the permission, or watch the file instead of its folder';
    return this.#fail(
      `the program has not read ${unread.join(', ')} within ${limitMs / 1000} s of the reload. ${causes}`,
    );
  }

  #listUnread(): string[] {
    const read = this.#instance.folder?.listRead() ?? [];
    return this.#dueFiles.filter((file) => !read.includes(file));
  }

  /** The program still has the old content of a file whose new content it has not read. */
  #excuseUnread(): void {
    const unread = this.#listUnread();
    this.#dueFiles = this.#dueFiles.filter((file) => !unread.includes(file));
  }

  #examine(): void {
    const examine = async () => ({ problem: await this.#instance.examine(this.#baseline.value === true) });
    this.#examination = new Poller(this.#loop, examine);
  }

  #awaitProof(): ReloadState | undefined {
    const result = this.#examination?.readLatest(DEADLINES.slowPollMs);
    if (result && result.problem === undefined) return 'done';

    // A program that loads its application anew lets requests wait for as long as it did at its start.
    const limitMs = result ? DEADLINES.restart.errorMs : DEADLINES.start.answerMs;
    if (!this.#machine.hasLasted(limitMs)) return undefined;
    return this.#fail(`after the reload, ${result?.problem ?? 'it does not answer'}`);
  }

  #detectEnd(): ReloadState | undefined {
    const { ending, isRunning } = this.#instance;
    if (this.#isCancelled) return 'done';
    if (ending) this.fault ??= `after the reload, ${describeEnding(ending)}`;
    return isRunning ? undefined : 'done';
  }

  #fail(problem: string): ReloadState {
    this.isBroken = this.fault !== undefined;
    this.fault ??= problem;
    return this.isBroken ? 'done' : 'undoing';
  }

  #finish(): void {
    this.#command?.cancel();
    const hasRecovered = this.fault !== undefined && !this.isBroken && this.#instance.isRunning;
    if (hasRecovered) this.#instance.delivery = this.#before;
  }
}
