import { mark } from '@muster/base';
import type { Renewal } from './member-call-codec.ts';
import type { CallDone } from './member-calls.ts';
import type { Requesting } from './requests.ts';

type Row = { readonly renewal: Renewal; readonly done: CallDone };

/**
 * Sends the renewals of one iteration of the event loop to the leader as one call. The leader skips those that would make
 * the others wait, and such renewals are then sent one by one. The caller bounds how many are under way.
 */
export class RenewalTables {
  readonly #member: Requesting;
  /** Timeouts are enforced once per tick, so there is a table for each tick in which some end. */
  readonly #tables = new Map<number, Row[]>();

  constructor(member: Requesting) {
    this.#member = member;
  }

  add(renewal: Renewal, deadlineMs: number, done: CallDone): void {
    const { clock, options, machine } = this.#member;
    const row = { renewal, done };
    // The leader would skip it, because its checkpoint has to be cleared in the log.
    if (machine.leases.get(renewal.id)?.remainingTtlSeconds) return this.#sendAlone(row, deadlineMs);
    if (this.#tables.size === 0) clock.defer(() => this.#flush());
    const endMs = Math.ceil(deadlineMs / options.heartbeatMs) * options.heartbeatMs;
    const rows = this.#tables.get(endMs);
    if (rows) rows.push(row);
    else this.#tables.set(endMs, [row]);
  }

  #flush(): void {
    const tables = [...this.#tables];
    this.#tables.clear();
    for (const [endMs, rows] of tables) this.#send(rows, endMs);
  }

  #send(rows: readonly Row[], endMs: number): void {
    const { clock, memberCalls } = this.#member;
    const renewals = rows.map(({ renewal }) => renewal);
    memberCalls.callLeader({ type: 'renewals', renewals }, endMs - clock.nowMs(), (answer, error) => {
      for (const [i, row] of rows.entries()) {
        const ttlSeconds = answer?.type === 'renewals' ? answer.ttlSeconds[i] : 0;
        if (ttlSeconds) row.done({ type: 'keepAlive', ttlSeconds }, undefined);
        else if (error) row.done(undefined, error);
        else this.#sendAlone(row, endMs);
      }
    });
  }

  #sendAlone({ renewal, done }: Row, deadlineMs: number): void {
    const { clock, memberCalls } = this.#member;
    mark('member: renewal-sent-alone');
    memberCalls.callLeader(renewal, deadlineMs - clock.nowMs(), done);
  }
}
