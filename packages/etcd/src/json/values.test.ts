import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@muster/base';
import fc from 'fast-check';
import { buildValue, RawNumber } from './values.ts';

function reference(text: string): unknown {
  return JSON.parse(text, (name, value, context?: { readonly source: string }) => {
    if (name === '__proto__') return undefined;
    return typeof value === 'number' ? new RawNumber(context?.source as string) : value;
  });
}

test('a value is built as JSON.parse builds it, with the source of its numbers', () => {
  const tricky = fc.string({ unit: fc.constantFrom('"', '\\', ',', ':', ']', '}', ' ', '\n', 'é') });
  const values = fc.oneof(fc.jsonValue(), fc.dictionary(tricky, fc.array(tricky)));
  fc.assert(
    fc.property(values, fc.constantFrom('', '\t', ' \r\n'), (value, indent) => {
      const text = indent + JSON.stringify(value, undefined, indent);
      assert.deepEqual(runSteps(buildValue(text)), reference(text));
    }),
    { numRuns: 300 },
  );
  for (const text of ['{"a":1,"a":[-0,1E+400]}', '{"__proto__":{"key":"YQ=="},"":{}}', '"\\u0041"'])
    assert.deepEqual(runSteps(buildValue(text)), reference(text));
});
