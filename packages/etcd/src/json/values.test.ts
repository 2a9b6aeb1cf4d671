import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@muster/base';
import { fc } from '../../../../test/support/fast-check.ts';
import { bytesOfEach } from '../../../../test/support/garbage.ts';
import { buildValue, RawNumber } from './values.ts';

function reference(text: string): unknown {
  const withoutProto = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    Reflect.deleteProperty(value, '__proto__');
    Object.values(value).forEach(withoutProto);
    return value;
  };
  return withoutProto(
    JSON.parse(text, (_, value, context) =>
      typeof value === 'number' ? new RawNumber(context?.source as string) : value,
    ),
  );
}

test('a value is built as JSON.parse builds it, with the source of its numbers', async () => {
  const tricky = fc.string({ unit: fc.constantFrom('"', '\\', ',', ':', ']', '}', ' ', '\n', 'é') });
  const values = fc.oneof(fc.jsonValue(), fc.dictionary(tricky, fc.array(tricky)));
  await fc.assert(
    fc.property(values, fc.constantFrom('', '\t', ' \r\n'), (value, indent) => {
      const text = indent + JSON.stringify(value, undefined, indent);
      assert.deepEqual(runSteps(buildValue(text)), reference(text));
    }),
    { numRuns: 300 },
  );
  for (const text of ['{"a":1,"a":[-0,1E+400]}', '{"__proto__":{"key":"YQ=="},"":{}}', '"\\u0041"'])
    assert.deepEqual(runSteps(buildValue(text)), reference(text));
});

test('a member whose name is a number takes no more memory than another', () => {
  assert.ok(bytesOfEach(() => runSteps(buildValue('{"1000":0}'))) < 4000);
});
