import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import {
  decodeAnswer,
  decodeCall,
  encodeAnswer,
  encodeCall,
  type MemberAnswer,
  type MemberCall,
} from './member-call-codec.ts';

const id = fc.bigInt({ min: -(1n << 63n), max: (1n << 63n) - 1n });

test('calls survive their codec', async () => {
  const user = fc.tuple(fc.string({ unit: 'grapheme' }), fc.nat());
  const origin = fc.oneof(
    fc.constant('anonymous' as const),
    user.map(([username, authRevision]) => ({ username, authRevision })),
  );
  const call: fc.Arbitrary<MemberCall> = fc.oneof(
    id.map((lease): MemberCall => ({ type: 'keepAlive', id: lease })),
    id.map((lease): MemberCall => ({ type: 'timeToLive', id: lease })),
    fc.tuple(id, origin).map(([id, origin]): MemberCall => ({ type: 'timeToLive', id, origin })),
    fc
      .array(
        fc.record({ type: fc.constant('keepAlive' as const), id, origin }, { requiredKeys: ['type', 'id'] }),
      )
      .map((rows): MemberCall => ({ type: 'renewals', renewals: rows.map((row) => ({ ...row })) })),
    fc.uint8Array().map((question): MemberCall => ({ type: 'gateway', question })),
    fc.nat().map((bytes): MemberCall => ({ type: 'room', id: BigInt(bytes) })),
  );
  await fc.assert(fc.property(call, (c) => assert.deepEqual(decodeCall(encodeCall(c)), c)));
});

test('answers survive their codec', async () => {
  const seconds = fc.integer({ min: -1, max: 9_000_000_000 });
  const answer: fc.Arbitrary<MemberAnswer> = fc.oneof(
    seconds.map((ttlSeconds): MemberAnswer => ({ type: 'keepAlive', ttlSeconds })),
    fc.tuple(seconds, seconds).map(
      ([ttlSeconds, grantedTtlSeconds]): MemberAnswer => ({
        type: 'timeToLive',
        ttlSeconds,
        grantedTtlSeconds,
      }),
    ),
    fc
      .tuple(fc.boolean(), fc.nat(), fc.array(fc.bigInt({ min: 1n, max: (1n << 64n) - 1n })))
      .map(([known, index, voters]): MemberAnswer => ({ type: 'isKnown', known, index, voters })),
    fc.array(fc.nat()).map((ttlSeconds): MemberAnswer => ({ type: 'renewals', ttlSeconds })),
    fc.uint8Array().map((answer): MemberAnswer => ({ type: 'gateway', answer })),
    fc.boolean().map((hasRoom): MemberAnswer => ({ type: 'room', hasRoom })),
    fc.constant<MemberAnswer>({ type: 'error', code: 'NOT_LEADER' }),
  );
  await fc.assert(fc.property(answer, (a) => assert.deepEqual(decodeAnswer(encodeAnswer(a)), a)));
});

test('bytes that are none of ours never crash: a call is undefined, an answer is an error', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      decodeCall(bytes);
      try {
        decodeAnswer(bytes);
      } catch (error) {
        assert.equal((error as { code?: string }).code, 'INTERNAL');
      }
    }),
  );
  assert.equal(decodeCall(new Uint8Array(3)), undefined);
});
