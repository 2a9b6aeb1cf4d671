import type { MainLoop } from './main-loop.ts';

/** A machine's table has one row for each state. */
type States<Name extends string> = Record<
  Name,
  {
    /** Runs once, when the machine comes from another state. */
    enter?(): void;
    /** Runs whenever the main loop does. Returns the next state, or `undefined` to stay. A state without it is final. */
    next?(): Name | undefined;
  }
>;

export class FiniteStateMachine<Name extends string> {
  readonly #loop: MainLoop;
  readonly #states: States<Name>;
  #state: Name;
  #sinceMs: number;

  constructor(loop: MainLoop, first: Name, states: States<Name>) {
    this.#loop = loop;
    this.#states = states;
    this.#state = first;
    this.#sinceMs = loop.nowMs;
    loop.add(this);
  }

  get state(): Name {
    return this.#state;
  }

  /** When the machine has entered its state. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  /** Tells whether the machine has been in its state this long. If it has not, the main loop runs again by then. */
  hasLasted(ms: number): boolean {
    return this.#loop.hasReached(this.#sinceMs + ms);
  }

  advance(): boolean {
    const next = this.#states[this.#state].next?.();
    if (next === undefined) return false;

    this.#state = next;
    this.#sinceMs = this.#loop.nowMs;
    this.#states[next].enter?.();
    if (!this.#states[next].next) this.#loop.remove(this);
    return true;
  }
}
