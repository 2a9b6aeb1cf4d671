import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeHealth, describeTrouble, type MemberRow } from './rows.ts';

const row = (name: string, fields: object = {}) =>
  ({
    name,
    health: 'up',
    clientUrls: ['http://a'],
    alarms: [],
    status: { leader: '1', errors: [] },
    ...fields,
  }) as unknown as MemberRow;
const DOWN = { health: 'down', status: undefined };
const LEADER = row('a', { leader: true });

test('a member that answers is judged by its status, and any other by whether it can be reached', () => {
  for (const [fields, text] of [
    [{ lag: 1000 }, 'up'],
    [{ lag: 1001 }, 'behind'],
    [{ health: 'down' }, 'up'],
    [DOWN, 'down'],
    [{ ...DOWN, clientUrls: [] }, 'not started'],
    [{ status: undefined }, 'no status'],
    [{ alarms: ['CORRUPT'] }, 'CORRUPT'],
    [{ status: { leader: null, errors: ['etcdserver: no leader'] } }, 'no leader'],
    [{ status: { leader: '1', errors: ['memberID:7 alarm:NOSPACE '] } }, 'up'],
    [{ status: { leader: '1', errors: ['the disk is full'] } }, 'error'],
  ] as const)
    assert.equal(describeHealth(row('a', fields))[1], text, JSON.stringify(fields));
});

test('the quorum counts voters only, and a cluster that answers has not lost it', () => {
  const said = (rows: MemberRow[], canRead = true) =>
    describeTrouble(rows, canRead)?.slice(1).join(' ') ?? '';
  assert.equal(said([LEADER, row('b', { ...DOWN, learner: true })]), '');
  assert.match(said([LEADER, row('b'), row('c', DOWN)]), /^c is down.*stops if one more fails/);
  assert.match(said([LEADER, row('b'), row('c'), row('d'), row('e', DOWN)]), /can lose 1 more/);
  const minority = [row('a'), row('b', DOWN), row('c', DOWN), row('d', { learner: true })];
  assert.match(said(minority, false), /^No quorum.*1 of 3 voting members, and writes need 2\. Start b and c/);
  assert.match(said(minority), /^This server cannot reach b and c/);
  assert.match(said([row('a'), row('b'), row('c', DOWN)], false), /^No leader/);
});
