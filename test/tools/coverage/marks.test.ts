import assert from 'node:assert/strict';
import { test } from 'node:test';
import { marksInSources, marksInTests } from './marks.ts';

const places = marksInSources();

test('every mark has a name of its own that says what happens, after the package where it stands', () => {
  const seen = new Map<string, string>();
  const wrong: string[] = [];
  for (const { name, file, line } of places) {
    const place = `${file}:${line}`;
    const [, owner] = /^packages\/([^/]+)\//.exec(file) ?? [];
    if (!/^[a-z]+: [a-z0-9]+(-[a-z0-9]+)+$/.test(name)) wrong.push(`${place}: ${name}`);
    if (name.split(':')[0] !== owner) wrong.push(`${place}: ${name} is not of ${owner}`);
    const before = seen.get(name);
    if (before !== undefined) wrong.push(`${place}: ${name} stands at ${before} too`);
    seen.set(name, place);
  }
  assert.deepEqual(wrong, []);
  assert.ok(places.length >= 150, `${places.length} marks`);
});

test('every mark is demanded by a test, and no test demands one that is not there', () => {
  const demanded = marksInTests();
  const names = new Set(places.map(({ name }) => name));
  assert.deepEqual(
    places
      .filter(({ name }) => !demanded.has(name))
      .map(({ name, file, line }) => `${name} (${file}:${line})`),
    [],
    'nobody demands these',
  );
  assert.deepEqual(
    [...demanded].filter(([name]) => !names.has(name)).map(([name, files]) => `${name} (${files.join()})`),
    [],
    'these are demanded and nowhere in the sources',
  );
});
