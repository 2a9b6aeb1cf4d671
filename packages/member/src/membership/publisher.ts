import { mark } from '@muster/base';
import { NONE } from '@muster/raft';
import type { Requesting } from '../requests/requests.ts';

/**
 * Proposes this member's name and client URLs if the table of members has others. As in etcd, linearizable reads wait
 * for that, so a client that finds a member healthy also finds it in the member list.
 */
export class Publisher {
  readonly #member: Requesting;
  #fresh = true;
  #state: 'due' | 'proposed' | 'known' = 'due';

  constructor(member: Requesting) {
    this.#member = member;
  }

  /** No attempt has been made yet. The first happens as soon as there is a leader; retries wait for a tick. */
  get fresh(): boolean {
    return this.#fresh;
  }

  get known(): boolean {
    return this.#state === 'known';
  }

  run(): void {
    const { soft, applied, machine, proposer, options } = this.#member;
    // The log must have entries first: `JoinCheck` takes a published member with an empty log for one that lost its data.
    if (this.#state !== 'due' || soft.leader === NONE || this.#member.isBlankAt(applied)) return;
    const { id, name, clientUrls } = options;
    const known = machine.members().find((member) => member.id === id);
    if (!known) return;
    this.#fresh = false;
    if (known.name === name && known.clientUrls.join() === clientUrls.join()) {
      this.#state = 'known';
      return;
    }
    this.#state = 'proposed';
    proposer.propose({ type: 'memberAttributes', id, name, clientUrls: [...clientUrls] }, (error) => {
      if (error) mark('member: publishing-tried-again');
      this.#state = error ? 'due' : 'known';
      // Reads may have been waiting for this.
      this.#member.wake();
    });
  }
}
