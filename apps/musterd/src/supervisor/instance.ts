/** One run of a program as an instance of a service, from its start until nothing of it is left. */
import type { StdioOptions } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { deferred } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { parseUrlPort } from '@muster/contract';
import type { Registration } from '@muster/sdk';
import { deregisterInstance, send } from '@muster/sdk/admin';
import { describeRefusal } from '../client/registry-client.ts';
import { answers, freePort, isFinishing, waitForConnections } from '../process/ports.ts';
import type { Say, Service } from './agent.ts';
import { describeEnding, type Ending, Program } from './process-group.ts';
import { announceStart, awaitOwnRegistration, markFailed, register, type Started } from './registration.ts';
import { planLaunch } from './run-options.ts';

/**
 * The signal waits `anyMs` for any connection, because Docker kills a container after ten seconds. Unless the stop comes from
 * such a supervisor, it waits `unansweredMs` for a request that has no response yet.
 */
const FINISH = { anyMs: 7_500, unansweredMs: 30_000 };
/** How long deregistering may delay the exit. The SDK gives up after 3 s, and must have time to say so. */
const LEAVE_TIMEOUT_MS = 3_500;
/** A notice is printed if the processes that a program has left still run after this long. */
const STILL_RUNS_MS = 2_000;
/** Everything ends within 5 s of Ctrl-C. A program always gets `leastMs` after its signal, and a connection is idle after `idleMs`. */
const CTRL_C = { drainMs: 2_500, idleMs: 3_000, killMs: 4_300, leaveMs: 4_600, leastMs: 700 };

/** The ports that programs were given. A program may take long to open its port, which looks free until then. */
const givenPorts = new Set<number>();

export type Stop = {
  readonly signal: NodeJS.Signals;
  readonly isCtrlC?: boolean;
  readonly isRestart?: boolean;
  /** A program without a grace period of its own is killed this long after its signal. */
  readonly graceMs?: number;
  /** The registry stops too, so the drain does not wait for callers to see it. */
  readonly isLast?: boolean;
  /** The instance is drained at once, but its program gets the signal only after this. */
  readonly after?: Promise<unknown>;
};

/** Rejects with a `Failure` if a program has a fixed port, and that is taken. */
export async function checkPortFree({ port }: Service): Promise<void> {
  if (port !== undefined && (await answers(`http://localhost:${port}`)))
    throw new Failure(`port ${port} is in use by another program: end that one, or choose another port`);
}

export class SupervisedInstance {
  readonly service: Service;
  readonly id: string;
  /** Resolves when the instance is listed as `starting`, or cannot be. */
  readonly announced: Promise<Registration | undefined>;
  program: Program | undefined;
  /** The URL is set once the instance serves. */
  url: string | undefined;
  state: 'starting' | 'serving' | 'stopping' | 'ended' = 'starting';
  readonly #serving = deferred<void>();
  readonly #ended = deferred<Ending>();
  readonly #finished = deferred<void>();
  readonly #left = deferred<void>();
  /** Resolves when the instance serves. A program that is not to be registered serves once it runs. */
  readonly serving = this.#serving.promise;
  /** Resolves when the program and all that it has started have ended. */
  readonly ended = this.#ended.promise;
  /** Resolves when the program has had its signal, and has no requests in flight. */
  readonly finished = this.#finished.promise;
  /** Resolves when the instance is deregistered and its process ids have gone, or that takes too long. */
  readonly left = this.#left.promise;
  readonly #say: Say;
  readonly #over = new AbortController();
  #registration: Registration | undefined;
  #port = 0;
  #ctrlCAtMs = Number.POSITIVE_INFINITY;
  #isTold = false;

  constructor(service: Service, say: Say) {
    this.service = service;
    this.#say = say;
    this.id = service.id ?? `${service.name.slice(0, 119)}-${crypto.randomUUID().slice(0, 8)}`;
    this.announced = Promise.resolve(
      service.register ? announceStart(service, this.#over.signal) : undefined,
    );
  }

  /** Whether the program has neither ended nor been asked to. */
  get isRunning(): boolean {
    return !this.#over.signal.aborted;
  }

  /** Starts the program, unless the instance has been stopped. Call it once. `stdio` is needed only until this resolves. */
  async start(stdio?: StdioOptions): Promise<void> {
    const { service, id } = this;
    while (service.port === undefined && givenPorts.has((this.#port = (await freePort(0)) ?? 0)));
    const port = (this.#port = service.port ?? this.#port);
    if (this.state !== 'starting') return;
    if (port) givenPorts.add(port);
    const findPort = (called: string) => service.ports.get(called) as number;
    const { command, env } = planLaunch(service, { id, port, findPort, env: service.agent.registry.env });
    const program = (this.program = new Program(command, env, service.directory, stdio));
    void this.#follow({ id, program, port, signal: this.#over.signal, say: this.#say });
  }

  /** Drains the instance, waits for its requests in flight and ends the program. It resolves like `ended`. */
  async stop(how: Stop): Promise<Ending> {
    if (this.state === 'stopping' || this.state === 'ended') return this.ended;
    this.state = 'stopping';
    if (how.isCtrlC) this.#ctrlCAtMs = performance.now();
    // A program that is still starting must not be registered while it shuts down.
    this.#over.abort();
    if (this.program) void this.#stop(how);
    else
      this.#end(
        0,
        this.announced.then((entry) => entry?.close()),
      );
    return this.ended;
  }

  /** Makes callers wait for a successor. They would otherwise call a draining instance while it is the only one. */
  async refuseCalls(): Promise<void> {
    await Promise.race([this.#registration?.update({ weight: 0 }).catch(() => {}), pause(LEAVE_TIMEOUT_MS)]);
  }

  /** Sends a stop signal now. SIGTERM goes to the program alone. The other signals come from a terminal, which would signal the group. */
  tell(signal: NodeJS.Signals): void {
    this.#isTold = true;
    if (signal === 'SIGTERM') this.program?.signal(signal);
    else this.program?.signalAll(signal);
    // A program that only reloads would stay draining for ever, with no terminal left to stop it from.
    if (signal === 'SIGHUP') setTimeout(() => this.program?.signal('SIGTERM'), STILL_RUNS_MS);
  }

  async #stop(how: Stop): Promise<void> {
    const { name, register, lingerMs = 0, finishMs, graceMs } = this.service;
    const sinceMs = performance.now();
    const getLeftMs = (ms: number) => Math.max(0, sinceMs + lingerMs + ms - performance.now());
    await Promise.all([this.#drain(how), how.after]);
    // A program without a handler for the signal would cut its requests in flight.
    if (register === true && finishMs !== 0) {
      const idleMs = how.isCtrlC && !finishMs ? CTRL_C.idleMs : -1;
      await waitForConnections(this.#port, finishMs ?? getLeftMs(FINISH.anyMs), {
        blindMs: finishMs,
        idleMs,
      });
      const moreMs = !finishMs && (how.isCtrlC || how.isRestart) ? getLeftMs(FINISH.unansweredMs) : 0;
      if (!(await waitForConnections(this.#port, moreMs, { idleMs: 0 })))
        this.#say(
          `${name} gets its signal although it has requests in flight. \`finish\` allows them more time`,
        );
    }
    if (!this.#isTold) this.tell(how.signal);
    if (graceMs === undefined)
      void waitForConnections(this.#port, FINISH.unansweredMs, CTRL_C).then(() => this.#finished.resolve());
    const limitMs = graceMs ?? (how.isCtrlC ? undefined : how.graceMs);
    if (limitMs !== undefined) await pause(limitMs);
    else if (!how.isCtrlC) return;
    else await this.finished.then(() => pause(Math.max(CTRL_C.leastMs, getLeftMs(CTRL_C.killMs))));
    if (this.state === 'ended') return;
    this.#say(
      `${name} is killed, because it did not end at ${how.signal}. Give it a stop grace period if it needs more time`,
    );
    this.program?.signalAll('SIGKILL');
  }

  /** Resolves when callers have turned to others. The program stays registered until it has ended. */
  async #drain({ isCtrlC, isLast }: Stop): Promise<void> {
    const { agent, lingerMs: linger } = this.service;
    const told = deferred<void>();
    const stop = async () => {
      told.resolve();
      await this.program?.ended;
    };
    const times = {
      ...(linger !== undefined && { linger: `${linger}ms` as const }),
      ...(isCtrlC && { timeout: `${CTRL_C.drainMs}ms` as const }),
    };
    const left = this.#registration?.drain({ waitForObservers: !isLast, ...times, stop });
    await Promise.race([told.promise, left, agent.awaitAbsence().then(() => pause(linger ?? 0))]);
  }

  async #follow(started: Started): Promise<void> {
    const [{ program, signal }, { agent, name, command }] = [started, this.service];
    // If registering fails, the program keeps running.
    const fail = async (error: Error) => {
      const why =
        signal.aborted ||
        ((await describeRefusal(error, name, 'readwrite', agent.registry.env)) ?? error.message);
      if (why !== true) this.#say(`${name} is not registered: ${why}`);
    };
    const settled = this.#register(started, fail).catch(fail);
    const how = await program.ended;
    const isPlanned = this.state === 'stopping' || how === 0;
    this.#over.abort();
    const leaving = settled.then(() => this.#leave(isPlanned ? undefined : describeEnding(how)));
    const rest = `the processes that ${typeof command === 'string' ? name : command[0]} left running`;
    const notice = setTimeout(() => this.#say(`waiting for ${rest}`), STILL_RUNS_MS);
    if (await program.endRest(() => isFinishing(this.#port), this.service.graceMs))
      this.#say(`${rest} were killed: they did not end at SIGTERM`);
    clearTimeout(notice);
    givenPorts.delete(started.port);
    this.#end(how, leaving);
  }

  /** Resolves when the program is registered, which may be before it serves. */
  async #register(started: Started, fail: (error: Error) => unknown): Promise<void> {
    const { service } = this;
    const serve = async (url?: string) => {
      await (await this.announced)?.close();
      if (this.state !== 'starting' || started.signal.aborted) return;
      [this.state, this.url] = ['serving', url];
      if (url)
        this.#say(
          `${this.id} is registered at ${url}${service.fields.lane ? ` in the lane ${service.fields.lane}` : ''}`,
        );
      if (url && service.register === 'self') this.#port = parseUrlPort(url) ?? 0;
      this.#serving.resolve();
    };
    if (service.register !== true)
      return void Promise.resolve(service.register ? awaitOwnRegistration(service, started) : undefined).then(
        serve,
        fail,
      );
    const { registration, serving } = await register(service, started);
    this.#registration = registration;
    serving.then(serve, fail);
  }

  /** Deregisters the instance. A `failure` becomes an event. */
  async #leave(failure: string | undefined): Promise<void> {
    const [{ service, id }, announced] = [this, await this.announced];
    let entry = this.#registration ?? (this.url ? undefined : announced);
    if (failure)
      await markFailed(
        (entry ??= await announceStart(service, AbortSignal.timeout(LEAVE_TIMEOUT_MS))),
        failure,
      );
    const own = deregisterInstance({ service: service.name, id, lane: service.fields.lane });
    const deleted = service.register === 'self' && send(service.agent.registry.muster, own).catch(() => {});
    await Promise.all([entry?.close(), announced?.close(), deleted]);
  }

  #end(how: Ending, leaving: Promise<unknown>): void {
    this.state = 'ended';
    this.#finished.resolve();
    this.#ended.resolve(how);
    const leftMs = Math.max(CTRL_C.leastMs / 2, this.#ctrlCAtMs + CTRL_C.leaveMs - performance.now());
    const limit = pause(Math.min(LEAVE_TIMEOUT_MS, leftMs));
    void Promise.race([leaving.then(() => true), limit, this.service.agent.awaitAbsence()]).then(
      async (hasLeft) => {
        if (!hasLeft && this.#registration)
          this.#say(
            `${this.id} was not deregistered, because the registry does not answer. It stays listed until its lease ends`,
          );
        await Promise.race([this.program?.awaitReaping(), limit]);
        this.#left.resolve();
      },
    );
  }
}
