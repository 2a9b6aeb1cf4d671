/** The races of a registration. Each row is an input and all the actions that it must cause. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { MusterError } from '../core/errors.ts';
import {
  type RegistrationAction as Action,
  type RegistrationInput as Input,
  type InstanceDocument,
  RegistrationSession,
} from './registration-session.ts';

/** A number lets that many milliseconds pass. */
type Row = readonly [Input, ...string[]] | number;

const change = (part: Partial<InstanceDocument>): Input => ({ type: 'change', part });
const done = (rev: number): Input => ({ type: 'put-done', rev, ttlMs: 15_000 });
const errorWith = (status: number) => MusterError.fromProblem({ code: `E${status}`, title: 'no' }, status);
const failed = (status: number): Input => ({ type: 'put-failed', error: errorWith(status) });
const missing = (rev: number): Input => ({ type: 'key-missing', rev });
const written = (rev: number, leaseId?: string): Input => ({ type: 'key-written', rev, leaseId });
const epoch = (name: string): Input => ({ type: 'epoch', epoch: name });
const TIMER: Input = { type: 'timer' };
const EXPIRED: Input = { type: 'lease-lost', reason: 'expired' };
const LEAVE: Input = { type: 'leave', timeoutMs: 3_000 };
const DELETED: Input = { type: 'delete-done' };

const STARTED: Row[] = [[epoch('e1')], [change({}), 'put L1']];
const REGISTERED: Row[] = [...STARTED, [done(10), 'keep L1 from 0', 'registered', 'resolve 1']];
const UPDATING: Row[] = [...REGISTERED, [change({ weight: 2 }), 'put L1 weight=2']];
const KEY_LOST = 'lost: its key was deleted';
const LEASE_LOST = 'lost: its lease was lost: expired';
const TAKEN = 'lost: another process registered under the same id';

const RACES: Record<string, Row[]> = {
  'a lease counts from when its put was sent': [
    ...STARTED,
    900,
    [done(10), 'keep L1 from 0', 'registered', 'resolve 1'],
  ],
  'retries keep the lease id and back off, and a change does not skip the backoff': [
    ...STARTED,
    [failed(503), 'timer 100'],
    [TIMER, 'put L1'],
    [failed(503), 'timer 200'],
    [change({ weight: 2 })],
    [TIMER, 'put L1 weight=2'],
    [done(10), 'keep L1 from 0', 'registered', 'resolve 2'],
    [change({ weight: 3 }), 'put L1 weight=3'],
    [failed(503), 'timer 100'],
  ],
  'a removal that both the watch and a renewal report costs one write': [
    ...REGISTERED,
    [missing(11), KEY_LOST, 'put L1'],
    [EXPIRED],
    [done(12), 'keep L1 from 0', 'registered', 'resolve 1'],
  ],
  'changes during a put share the next put': [
    ...UPDATING,
    [change({ weight: 3 })],
    [change({ status: 'draining' })],
    [done(11), 'keep L1 from 0', 'resolve 2', 'put L1 weight=3 status=draining'],
    [done(12), 'keep L1 from 0', 'draining', 'resolve 4'],
  ],
  'a refused change is dropped, and a later one survives': [
    ...UPDATING,
    [change({ zone: 'z' })],
    [failed(400), 'reject 2 E400', 'timer 100'],
    [TIMER, 'put L1 zone=z'],
  ],
  'an instance that a full store has removed for a change comes back with that change': [
    ...REGISTERED,
    [change({ status: 'draining' }), 'put L1 status=draining'],
    [
      {
        type: 'put-failed',
        error: MusterError.fromProblem({ code: 'E507', title: 'no', removed: true }, 507),
      },
      'drop L1',
      'lost: no',
      'reject 2 E507',
      'timer 100',
    ],
    [TIMER, 'put L2 status=draining'],
    [failed(507), 'reject 2 E507', 'timer 200'],
    [TIMER, 'put L2 status=draining'],
    [done(12), 'keep L2 from 0', 'draining', 'resolve 2'],
  ],
  'an empty snapshot older than the first put means nothing, before or after the response': [
    ...STARTED,
    [missing(9)],
    [done(10), 'keep L1 from 0', 'registered', 'resolve 1'],
    [missing(9)],
  ],
  'an empty snapshot newer than the first put overtakes the response': [
    ...STARTED,
    [missing(11)],
    [done(10), 'keep L1 from 0', 'put L1'],
    [done(12), 'keep L1 from 0', 'registered', 'resolve 1'],
  ],
  'a delete just before a put needs no repair': [
    ...UPDATING,
    [missing(11)],
    [done(12), 'keep L1 from 0', 'resolve 2'],
  ],
  'a delete just after a put overtakes the response': [
    ...UPDATING,
    [missing(12)],
    [done(11), 'keep L1 from 0', KEY_LOST, 'put L1 weight=2'],
  ],
  'a foreign write just before a put needs no repair': [
    ...UPDATING,
    [written(11, 'other')],
    [done(12), 'keep L1 from 0', 'resolve 2'],
  ],
  'a foreign write just after a put overtakes the response': [
    ...UPDATING,
    [written(12, 'other')],
    [done(11), 'keep L1 from 0', 'lost: its key was overwritten', 'put L1 weight=2'],
  ],
  'a write under the current lease stands, and one without a lease does not': [
    ...REGISTERED,
    [written(11, 'L1')],
    [written(12), TAKEN, 'put L1'],
  ],
  'the lease is lost during a put, whose response then confirms nothing': [
    ...UPDATING,
    [EXPIRED, 'drop L1', LEASE_LOST],
    [done(11), 'put L2 weight=2'],
    [done(12), 'keep L2 from 0', 'registered', 'resolve 2'],
  ],
  'the watch reports an expiry before a renewal does': [
    ...REGISTERED,
    [missing(11), KEY_LOST, 'put L1'],
    [failed(410), 'drop L1', 'timer 100'],
    [TIMER, 'put L2'],
  ],
  'a renewal reports an expiry first, and a put under the old lease arrives late': [
    ...REGISTERED,
    [EXPIRED, 'drop L1', LEASE_LOST, 'put L2'],
    [missing(11)],
    [done(12), 'keep L2 from 0', 'registered', 'resolve 1'],
    [written(13, 'L1'), 'lost: an abandoned attempt arrived late', 'timer 400'],
    [TIMER, 'put L2'],
  ],
  'repairs back off while two processes share an id, and are immediate again after a calm': [
    ...REGISTERED,
    [written(11, 'other'), TAKEN, 'put L1'],
    [done(12), 'keep L1 from 0', 'registered', 'resolve 1'],
    [written(13, 'other'), TAKEN, 'timer 400'],
    [written(14, 'other')],
    [TIMER, 'put L1'],
    [done(15), 'keep L1 from 0', 'registered', 'resolve 1'],
    30_000,
    [written(16, 'other'), TAKEN, 'put L1'],
  ],
  'the watch sees a wiped store first': [...REGISTERED, [epoch('e2')], [missing(1), KEY_LOST, 'put L1']],
  'a restored store has the lease, but an old document': [
    ...REGISTERED,
    [epoch('e2')],
    [written(4, 'L1'), 'put L1'],
  ],
  'an attempt that was overtaken arrives after a later change': [
    ...STARTED,
    [
      { type: 'put-done', rev: 10, ttlMs: 15_000, repeated: true },
      'keep L1 from 0',
      'registered',
      'resolve 1',
    ],
    [change({ weight: 2 }), 'put L1 weight=2'],
    [done(11), 'keep L1 from 0', 'resolve 2'],
    [written(11, 'L1')],
    [written(12, 'L1'), 'put L1 weight=2'],
  ],
  'a put sees a wiped store first': [
    ...UPDATING,
    [missing(11)],
    [epoch('e2')],
    [done(2), 'keep L1 from 0', 'resolve 2'],
    [epoch('e2')],
    [missing(1)],
  ],
  'leaving cancels a retry, and nothing brings the instance back': [
    ...UPDATING,
    [failed(503), 'timer 100'],
    [LEAVE, 'drop L1', 'timer off', 'delete within 3000'],
    [missing(11)],
    [EXPIRED],
    [change({ weight: 3 })],
    [LEAVE],
    [DELETED, 'gone: deregistered', 'reject 2 CLOSED'],
  ],
  'leaving waits for the put in flight, and drops the change behind it': [
    ...UPDATING,
    [change({ weight: 3 })],
    [LEAVE, 'drop L1', 'timer 1000'],
    400,
    [done(11), 'timer off', 'delete within 2600'],
    [DELETED, 'gone: deregistered', 'reject 3 CLOSED'],
  ],
  'leaving abandons a put that hangs, and deletes again when no member can apply it any more': [
    ...UPDATING,
    [LEAVE, 'drop L1', 'timer 1000'],
    1_000,
    [TIMER, 'timer off', 'delete within 2000'],
    [failed(503)],
    [DELETED, 'timer 3000'],
    3_000,
    [TIMER, 'delete within 3000'],
    [DELETED, 'gone: deregistered', 'reject 2 CLOSED'],
  ],
  'a process paused past its deadline tries one delete, then relies on the lease': [
    ...UPDATING,
    [LEAVE, 'drop L1', 'timer 1000'],
    60_000,
    [TIMER, 'timer off', 'delete within 1000'],
    [
      { type: 'delete-done', error: errorWith(503) },
      'gone: not deregistered, its lease will end it after 15 s: no',
      'reject 2 CLOSED',
    ],
  ],
};

function formatAction(action: Action): string {
  switch (action.type) {
    case 'put': {
      const { leaseId, ttl, ...fields } = action.body;
      assert.equal(ttl, 15);
      return ['put', leaseId, ...Object.entries(fields).map((field) => field.join('='))].join(' ');
    }
    case 'delete':
      return `delete within ${action.timeoutMs}`;
    case 'timer':
      return `timer ${action.delayMs ?? 'off'}`;
    case 'keep-lease':
      return `keep ${action.leaseId} from ${action.sentAtMs}`;
    case 'drop-lease':
      return `drop ${action.leaseId}`;
    case 'settle':
      return action.error ? `reject ${action.version} ${action.error.code}` : `resolve ${action.version}`;
    case 'state':
      return ['lost', 'gone'].includes(action.state) ? `${action.state}: ${action.cause}` : action.state;
  }
}

for (const [name, rows] of Object.entries(RACES)) {
  test(name, (t) => {
    const prng = new Prng(1);
    // Every backoff takes its longest delay.
    t.mock.method(prng, 'float', () => 1);
    let leases = 0;
    let nowMs = 0;
    const newLeaseId = () => `L${++leases}`;
    const session = new RegistrationSession({ document: {}, ttlSeconds: 15, prng, newLeaseId });
    for (const [i, row] of rows.entries()) {
      if (typeof row === 'number') nowMs += row;
      else assert.deepEqual([i, ...session.handle(row[0], nowMs).map(formatAction)], [i, ...row.slice(1)]);
    }
  });
}
