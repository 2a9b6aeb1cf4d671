import type { Prng } from '@muster/base';
import type { EtcdApi } from '@muster/kv';
import type { Member } from '@muster/member';
import type { ConfState } from '@muster/raft';
import { SimDisk } from './disk.ts';
import type { SimProcess } from './process.ts';
import { SimEngine, type SimSnapshots } from './storage.ts';
import type { SimTransport } from './transport.ts';
import { WalShadow } from './wal-shadow.ts';

/** One run of a member's process. The optional fields are set once the log has been read. */
export type Life = {
  readonly process: SimProcess;
  readonly snapshots: SimSnapshots;
  member?: Member;
  api?: EtcdApi;
  transport?: SimTransport;
};

/** A machine with one member of the cluster: what outlives its processes. */
export class SimNode {
  readonly id: bigint;
  readonly disk: SimDisk;
  readonly shadow: WalShadow;
  /** How fast its clock runs. */
  readonly rate: number;
  engine = new SimEngine({ durable: 'onFlush' });
  life: Life | undefined;
  wallOffsetMs = 0;
  /** A first start has been completed: the data directory says whose it is. */
  known = false;
  lives = 0;
  /** Whether it is one of the initial members, rather than added later. */
  readonly isFounder: boolean;
  /** Set if its data may be lost or damaged. The member must either detect that or be unaffected. */
  harm: 'wiped' | 'damaged' | undefined;
  /** It is a member no longer: its machine may be started again by somebody who has not heard. */
  gone = false;
  /** It would not start with what is left: an operator has to replace the member. */
  refused = false;
  /** Raft's configuration as it was last seen here. */
  conf: ConfState | undefined;

  constructor(id: bigint, prng: Prng, options: { readonly rate: number; readonly isFounder: boolean }) {
    this.id = id;
    this.isFounder = options.isFounder;
    this.disk = new SimDisk(prng);
    this.shadow = new WalShadow(id);
    this.rate = options.rate;
  }

  /** The member that serves, when it does. */
  get member(): Member | undefined {
    const member = this.life?.member;
    return member && !(this.life as Life).process.dead ? member : undefined;
  }

  get isLeader(): boolean {
    const { member } = this;
    return member?.isLeader === true && member.lessor.primary;
  }
}
