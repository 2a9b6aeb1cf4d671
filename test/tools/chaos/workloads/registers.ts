/** Clients that read and write few keys through every door, and a history of it. */
import type { Prng } from '@muster/base';
import type { Call } from '../../../suites/model/ask.ts';
import type { Action, Operation, Seen } from '../../../suites/model/history.ts';
import type { Door, Outcome } from '../doors/door.ts';
import { isRead } from '../doors/door.ts';
import type { Report } from '../report.ts';

/** Keys that one transaction may span. */
const KEYS = 3;
/** Groups of keys in use at a time. Histories stay short because groups give way to new ones. */
const GROUPS = 2;
const GROUP_LIFE_MS = 3_000;
const THINK_MS = [10, 80] as const;
/** After a failure: a member that refuses at once would be asked thousands of times. */
const SULK_MS = 120;

export class Registers {
  /** By group: no operation spans two of them. */
  readonly histories = new Map<string, Operation[]>();
  readonly #prefix: string;
  readonly #report: Report;
  readonly #startedMs = performance.now();
  readonly #last = new Map<string, Seen>();
  readonly #clients: Promise<void>[];
  #values = 0;
  #running = true;

  /**
   * Each door is one client, which asks one thing at a time. `readers` only read: at a member that is cut off, whoever
   * writes waits for its answer soon, and would see nothing of what such a member says.
   */
  constructor(options: {
    readonly prefix: string;
    readonly doors: readonly Door[];
    readonly readers: readonly Door[];
    readonly prng: Prng;
    readonly report: Report;
  }) {
    this.#prefix = options.prefix;
    this.#report = options.report;
    const { doors, readers, prng } = options;
    this.#clients = [...doors, ...readers].map((door, i) => this.#client(door, i, prng, i >= doors.length));
  }

  /** Resolves once every call under way has come to its end. */
  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#clients);
  }

  async #client(door: Door, client: number, prng: Prng, reads: boolean): Promise<void> {
    while (this.#running) {
      const group = this.#group(prng);
      const call = reads ? this.#read(group, prng) : this.#choose(group, prng);
      const started = performance.now();
      const outcome = await door.execute(call);
      const returned = performance.now();
      this.#record(group, { client, call: started, return: returned, label: door.name, ...call }, outcome);
      const failed = typeof outcome === 'string';
      await new Promise((resolve) => setTimeout(resolve, failed ? SULK_MS : prng.int(...THINK_MS)));
    }
  }

  #group(prng: Prng): string {
    const age = Math.floor((performance.now() - this.#startedMs) / GROUP_LIFE_MS);
    return `${this.#prefix}${age}-${prng.int(1, GROUPS)}/`;
  }

  #choose(group: string, prng: Prng): Call {
    const key = `${group}${prng.int(1, KEYS)}`;
    const dice = prng.float();
    if (dice < 0.3)
      return { success: [{ type: 'get', key }], ...(prng.chance(0.2) && { serializable: true }) };
    if (dice < 0.55) return { success: [this.#put(key)] };
    if (dice < 0.62) return { success: [{ type: 'delete', key }] };
    if (dice < 0.82) return this.#conditional(key, prng);
    return this.#several(group, prng);
  }

  #read(group: string, prng: Prng): Call {
    const keys = prng.shuffle(Array.from({ length: KEYS }, (_, i) => `${group}${i + 1}`));
    return { success: keys.slice(0, prng.chance(0.8) ? 1 : KEYS).map((key) => ({ type: 'get', key })) };
  }

  /** Over what was seen last, or only where there is nothing. */
  #conditional(key: string, prng: Prng): Call {
    const last = this.#last.get(key);
    const action: Action = prng.chance(0.85) ? this.#put(key) : { type: 'delete', key };
    const success = [action];
    if (!last) return { compare: [{ key, target: 'version', result: 'equal', operand: 0 }], success };
    const target = prng.pick(['mod', 'mod', 'value', 'version', 'create'] as const);
    const operand = {
      mod: last.modRevision,
      value: last.value,
      version: last.version,
      create: last.createRevision,
    }[target];
    const failure: Action[] = prng.chance(0.3) ? [{ type: 'get', key }] : [];
    return {
      compare: [{ key, target, result: 'equal', operand }],
      success,
      ...(failure.length > 0 && { failure }),
    };
  }

  /** Over several keys at once: moved together, or read together. */
  #several(group: string, prng: Prng): Call {
    const keys = prng.shuffle(Array.from({ length: KEYS }, (_, i) => `${group}${i + 1}`)).slice(0, 2);
    const [one, other] = keys as [string, string];
    if (prng.chance(0.4)) return { success: keys.map((key) => ({ type: 'get' as const, key })) };
    const last = this.#last.get(one);
    const success: Action[] = [
      this.#put(other),
      prng.chance(0.5) ? this.#put(one) : { type: 'delete', key: one },
    ];
    if (!last) return { success };
    return {
      compare: [{ key: one, target: 'value', result: 'equal', operand: last.value }],
      success,
      failure: keys.map((key) => ({ type: 'get', key })),
    };
  }

  /** Every value is written once: whoever reads it knows which write it saw. */
  #put(key: string): Action {
    return { type: 'put', key, value: `v${++this.#values}` };
  }

  #record(group: string, operation: Operation, outcome: Outcome): void {
    const door = operation.label ?? '';
    if (outcome === 'refused' || (outcome === 'unknown' && isRead(operation))) {
      this.#report.count(`register operations refused, ${door}`);
      return;
    }
    this.#report.count(`register operations ${outcome === 'unknown' ? 'unknown' : 'acknowledged'}, ${door}`);
    const history = this.histories.get(group) ?? [];
    this.histories.set(group, history);
    if (outcome === 'unknown') {
      history.push(operation);
      return;
    }
    history.push({ ...operation, answer: outcome });
    this.#learn(operation, outcome);
  }

  #learn(operation: Operation, answer: Exclude<Outcome, string>): void {
    const actions = answer.succeeded === false ? (operation.failure ?? []) : operation.success;
    for (const [i, action] of actions.entries()) {
      const result = answer.results[i];
      if (result?.type === 'get') this.#last.set(action.key, result.seen);
      else if (action.type === 'delete') this.#last.set(action.key, undefined);
    }
  }
}
