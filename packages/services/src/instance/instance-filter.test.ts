import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import { scaleRuns } from '../../../../test/support/stress.ts';
import { compileVersionFilter } from './instance-filter.ts';
import { INSTANCE_FILTERS } from './instance-schema.ts';

test('versions', () => {
  for (const [version, wanted, expected] of [
    ['2.1.3', '^2', true],
    ['2.1.3', '^2.1', true],
    ['2.1.3', '^2.2', false],
    ['2.10.0', '^2.9', true],
    ['2.1', '^2.1.0', true],
    ['v2.1.3+build-7', '^2.1', true],
    ['v2.1.3-rc.1', '^2.1', false],
    ['2.1.0-rc1', '^2.1', false],
    ['2.1.0-rc1', '2.1.0-rc1', true],
    ['2.1.0', '^2.1.0-rc.2', true],
    ['2.1.0-rc.2', '^2.1.0-rc.2', true],
    ['2.1.0-rc.10', '^2.1.0-rc.2', true],
    ['2.1.0-rc.1', '^2.1.0-rc.2', false],
    ['2.1.0-rc', '^2.1.0-rc.2', false],
    ['2.1.0-rc.2.1', '^2.1.0-rc.2', true],
    ['2.1.0-beta', '^2.1.0-7', true],
    ['2.2.0-rc.3', '^2.1.0-rc.2', false],
    ['3.0.0', '^2', false],
    ['0.2.5', '^0.2', true],
    ['0.9.0', '^0.2', false],
    ['0.9.0', '^0', true],
    ['2.1.3.4', '^2.1', true],
    ['1.2.3.4', '^1.2.3.4', true],
    ['1.2.3.3', '^1.2.3.4', false],
    ['1.2.4', '^1.2.3.4', true],
    ['1.2.3.4-rc1', '^1.2', false],
    ['1.2.3-01', '^1.2', false],
    ['1.2-rc.2', '^1.2-rc.1', true],
    ['1.3', '^1.2+b', true],
    ['1.2.3-rc_1', '^1.2.3-rc_1', true],
    ['2024.03.1', '^2024.01', true],
    ['dev-2', '^2', false],
    ['dev', '^2', false],
    ['2.1.3', '2.1.3', true],
    ['2.1.3', '2.1', false],
  ] as const) {
    assert.equal(compileVersionFilter(wanted)(version), expected, `${version} ${wanted}`);
  }
  assert.equal(compileVersionFilter('^2')(undefined), false);
});

test('one matcher tests any sequence of versions', () => {
  const versions = ['2.1', '2.1', '3', undefined, '', '2.2', '9'.repeat(16_000)];
  assert.deepEqual(versions.filter(compileVersionFilter('^2')), ['2.1', '2.1', '2.2']);
});

test('every filter that is accepted compiles', async () => {
  const part = fc.constantFrom('0', '01', '999999999', '.', '.1', '-', '-rc', '+b', '_', 'x', ' ');
  await fc.assert(
    fc.property(
      fc.constantFrom('^', '^v', '^V', '^1.2.3', '^0.0.0-'),
      fc.array(part, { maxLength: 6 }),
      (head, parts) => {
        const filter = head + parts.join('');
        if (INSTANCE_FILTERS.version.accepts(filter)) compileVersionFilter(filter)(filter.slice(1));
      },
    ),
    { numRuns: scaleRuns(3000) },
  );
});
