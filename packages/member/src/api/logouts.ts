import { abortedWhen, getClientAddress, LIMITS, Limiter } from '@muster/admission';
import { EMPTY_BYTES, sleep } from '@muster/base';
import { KvError, LOGOUTS_ROLE, NO_PASSWORD_LOGIN, unless } from '@muster/contract';
import type { Command, EtcdCallOptions } from '@muster/kv';
import { toLogoutRecord } from '../apply/ended-logins.ts';
import { SIMPLE_TOKEN } from '../apply/simple-tokens.ts';
import type { Calls } from './calls.ts';

/** Members drop a token when they apply its logout. The records serve a member that gets a snapshot in place of those entries. */
const RECORDS_MAX = 256;
/** Anybody can send logouts, and each makes every member look at all of its watches. So each waits this long in its turn. */
const PAUSE_MS = 50;

const SIGNED =
  'a signed token cannot be ended: it stays valid until it expires, and its watches until its user gets a new password';

/** Ends simple tokens on all members. */
export class Logouts {
  readonly #calls: Calls;
  readonly #limiter: Limiter;

  constructor(calls: Calls) {
    this.#calls = calls;
    this.#limiter = new Limiter(LIMITS.logouts, calls.member.clock);
  }

  /** Rejects with NOT_CAPABLE if the credentials stay valid, and with INVALID_AUTH_TOKEN if no member knows the token. */
  async logOut(options: EtcdCallOptions): Promise<void> {
    const { gate, member } = this.#calls;
    const { token, impersonate, caller } = options;
    await this.#calls.barrier(options);
    if (!gate.enabled) return;

    const isOwnToken = token !== undefined && impersonate === undefined;
    if (!isOwnToken || gate.signed || !SIMPLE_TOKEN.test(token)) {
      await gate.identify(options);
      throw new KvError('NOT_CAPABLE', { detail: isOwnToken ? SIGNED : NO_PASSWORD_LOGIN });
    }

    const client = abortedWhen(
      { address: getClientAddress(options) ?? '', connection: caller?.connection },
      () => caller?.aborted === true,
    );
    const timeoutMs = member.timeoutMs(options.timeoutMs);
    await this.#limiter.run(client, () => this.#end(token), { timeoutMs });
  }

  /** A token expires on each member by itself, and a restart forgets it, so another member may hold one that this one refuses. */
  async #end(token: string): Promise<void> {
    const { machine, clock } = this.#calls.member;
    await sleep(clock, PAUSE_MS);
    const holdings = await Promise.all(machine.members().map(({ id }) => this.#isHeldBy(id, token)));
    if (!holdings.includes(true)) throw new KvError('INVALID_AUTH_TOKEN');
    await this.#record(token);
  }

  /** A member that is away learns of the logout from the log. */
  #isHeldBy(id: bigint, token: string): Promise<boolean> {
    const { memberCalls, options } = this.#calls.member;
    return new Promise((resolve) =>
      memberCalls.callPeer(id, { type: 'holdsToken', token }, options.electionMs, (answer) => {
        resolve(answer?.type === 'holdsToken' && answer.isHeld);
      }),
    );
  }

  /** Another member may add the role, or remove the same old record, at the same time. */
  async #record(token: string): Promise<void> {
    const { auth } = this.#calls.member.machine;
    const write = (command: Extract<Command, { type: `role${string}` }>) =>
      this.#calls.replicate(command, { internal: true }, command.type);
    const records = auth.role(LOGOUTS_ROLE)?.permissions;
    if (!records) await unless('ROLE_EXISTS', write({ type: 'roleAdd', name: LOGOUTS_ROLE }));
    for (const { key, rangeEnd = EMPTY_BYTES } of records?.slice(0, 1 - RECORDS_MAX) ?? []) {
      const removal = write({ type: 'roleRevokePermission', role: LOGOUTS_ROLE, key, rangeEnd });
      await unless('PERMISSION_NOT_GRANTED', removal);
    }
    const permission = toLogoutRecord(token, auth.revision);
    await write({ type: 'roleGrantPermission', name: LOGOUTS_ROLE, permission });
  }
}
