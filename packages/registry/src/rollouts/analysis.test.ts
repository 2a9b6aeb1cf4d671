import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Rollout } from '@muster/contract';
import { Analysis, decide } from './analysis.ts';

const ROLLOUT = { version: '2', share: 50, every: 10, steps: [50] } as Rollout;

/** Each socket has a user, and the errors in each 50 calls to the new version. The sockets alternate between two servers. */
function decideFor(sockets: readonly (readonly [string, number])[]) {
  const servers = [new Analysis(ROLLOUT), new Analysis(ROLLOUT)];
  for (const [at, [user, errors]] of sockets.entries()) {
    const [socket, row] = [{}, { service: 'orders', instance: 'a', calls: 50 }];
    const rows = [
      { ...row, version: '1', errors: 1 },
      { ...row, version: '2', errors },
    ];
    for (let report = 0; report < 5; report++) servers[at % 2]?.add(socket, rows, user);
  }
  return decide(
    ROLLOUT,
    servers.map((server) => server.report(1000)),
    60_000,
  ).action;
}

test('the sockets of one user neither outvote nor crowd out other users', () => {
  for (const sockets of [3, 100]) {
    const claim = (errors: number) => Array(sockets).fill(['cart', errors]);
    assert.equal(decideFor([...claim(0), ['shop', 15]]), 'wait');
    assert.equal(decideFor([...claim(0), ['shop', 15], ['web', 15]]), 'roll back');
    assert.equal(decideFor([...claim(15), ['shop', 0], ['web', 0]]), 'advance');
  }
});

test('the processes of an only user outvote one of their own', () => {
  assert.equal(decideFor([0, 0, 0, 15].map((errors) => ['shop', errors])), 'advance');
});
