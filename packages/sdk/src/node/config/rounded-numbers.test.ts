import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeNewRounding } from './rounded-numbers.ts';

const LONG = '12345678901234567891';
const ROUNDED = Number(LONG);
const PROBLEM = 'JavaScript would round this number, so write it as a string';

test('a reason names each field with a new number that is rounded, and no value', () => {
  const text = `{"old":${LONG}2,"exact":1.50,"ids":[1,${LONG}],"a.b":1e400}`;
  assert.deepEqual(describeNewRounding(text, `[${LONG}2]`, JSON.parse(text)), {
    reason: `ids[1]: ${PROBLEM}; ["a.b"]: ${PROBLEM}`,
    fields: ['ids', 'a.b'],
  });
  assert.equal(describeNewRounding(LONG, '', ROUNDED)?.reason, PROBLEM);
});

test('a number counts wherever the schema has put it, also as a string or a bigint', () => {
  const outputs = [
    { shop: ROUNDED },
    `${ROUNDED}`,
    BigInt(ROUNDED),
    new Set([ROUNDED]),
    new Map([[1, ROUNDED]]),
  ];
  for (const output of outputs)
    assert.equal(describeNewRounding(`{"id":${LONG}}`, '', output)?.reason, `id: ${PROBLEM}`);
});

test('a number that the schema drops does not count, also beside its digits in a string', () => {
  const output: Record<string, unknown> = { text: LONG };
  output.self = output;
  assert.equal(describeNewRounding(`{"id":${LONG},"text":"${LONG}"}`, '', output), undefined);
});
