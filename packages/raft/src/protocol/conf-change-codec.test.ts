import { strict as assert } from 'node:assert';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import { ConfChangeError, decodeConfChange, encodeConfChange } from './conf-change-codec.ts';

const change = fc.record({
  step: fc.record({
    type: fc.constantFrom('addVoter' as const, 'addLearner' as const, 'remove' as const),
    node: fc.bigInt(1n, (1n << 64n) - 1n),
  }),
  context: fc.uint8Array({ maxLength: 50 }),
});

test('a change comes back as it was', async () => {
  await fc.assert(
    fc.property(change, (c) => assert.deepEqual(decodeConfChange(encodeConfChange(c)), structuredClone(c))),
  );
});

test('anything else is a ConfChangeError, never another', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      try {
        assert.deepEqual(encodeConfChange(decodeConfChange(bytes)), bytes);
      } catch (error) {
        assert.ok(error instanceof ConfChangeError, String(error));
      }
    }),
  );
  const whole = encodeConfChange({ step: { type: 'remove', node: 7n }, context: new Uint8Array(0) });
  for (let cut = 0; cut < whole.length; cut++) {
    assert.throws(() => decodeConfChange(whole.subarray(0, cut)), ConfChangeError);
  }
  assert.throws(() => decodeConfChange(Uint8Array.of(2, 0, 0)), /version 2, expected 1/);
  assert.throws(() => decodeConfChange(Uint8Array.of(1, 0, 1, 9, 0, 0, 0, 0, 0, 0, 0, 1)), /step type 9/);
});

test('a change has the bytes that existing logs hold', () => {
  for (const [type, hex] of [
    ['addVoter', '010001000000000000000007ab'],
    ['addLearner', '010001010000000000000007ab'],
    ['remove', '010001020000000000000007ab'],
  ] as const) {
    const bytes = Uint8Array.from(Buffer.from(hex, 'hex'));
    const expected = { step: { type, node: 7n }, context: Uint8Array.of(0xab) };
    assert.deepEqual(decodeConfChange(bytes), expected);
    assert.deepEqual(encodeConfChange(expected), bytes);
  }
});

test('a change that enters or leaves a joint configuration is refused', () => {
  for (const hex of ['010002000000000000000007020000000000000001', '010000']) {
    assert.throws(() => decodeConfChange(Buffer.from(hex, 'hex')), /joint consensus is not supported/);
  }
});
