import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { MemoryEngine } from '@muster/kv/testing';
import { isInstanceKey } from '../../services/src/keys/service-keys.ts';
import { DEFAULT_LIMITS } from '../src/host/limits.ts';
import type { MemberOptions } from '../src/host/options.ts';
import type { Member } from '../src/main-loop/member.ts';
import { recover } from '../src/replication/recovery.ts';
import { MemberState } from '../src/state/member-state.ts';

type Fakes<T> = { readonly [K in keyof T]?: Partial<T[K]> };

class WithoutLoop extends MemberState {
  protected runOnce(): void {}

  override firstRequestId(): number {
    return 0;
  }
}

/**
 * A real `MemberState` for the test of one part: member 1, running, with an empty store and no main loop. It has only the
 * ports in `given` and the parts in `fakes`, so a part that uses anything else throws.
 */
export function standIn(given: Fakes<MemberOptions> = {}, fakes: Fakes<Member> = {}): Member {
  const options = {
    id: 1n,
    clusterId: 1n,
    isInstanceKey,
    initialMembers: [{ id: 1n, name: '', peerUrls: [], clientUrls: [], isLearner: false }],
    heartbeatMs: 100,
    electionMs: 1000,
    quotaBytes: 0,
    clock: new ManualClock(),
    prng: new Prng(1),
    engine: new MemoryEngine(),
    walContents: { hardState: undefined, entries: [], compactedIndex: 0, compactedTerm: 0 },
    log: () => {},
    onFatal: (error: Error) => {
      throw error;
    },
    ...given,
  } as MemberOptions;
  const limits = { ...DEFAULT_LIMITS, ...options.limits };
  const state: MemberState = new WithoutLoop(options, limits, recover(options, limits));
  return Object.assign(state, { phase: 'running' }, fakes) as Member;
}
