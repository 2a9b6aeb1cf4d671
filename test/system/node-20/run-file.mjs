/** Runs one test file that is written for Node 26 on Node 20: `run-file.mjs FILE`. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { runSuites } from '../../tools/runner/suites.ts';

addPolyfills();
// Outside a suite, Node 20 may run a file's `after` hooks before its last test.
await runSuites([process.argv[2]]);

/** Adds a function that only tests may call, so that it cannot hide the product's use of what Node 20 lacks. */
function addForTests(owner, name, run) {
  function value(...args) {
    const caller = new Error().stack.split('\n')[2] ?? '';
    assert.doesNotMatch(caller, /\/src\/(?!testing\/).*(?<!\.test)\.ts:/, `Node 20 has no ${name}:${caller}`);
    return run.apply(this, args);
  }
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
}

/** Returns the items and properties of `actual` that `expected` has too. */
function project(actual, expected) {
  if (Array.isArray(actual) && Array.isArray(expected))
    return expected.filter((item) => actual.some((other) => isDeepStrictEqual(project(other, item), item)));
  if (expected?.constructor !== Object || !actual) return actual;
  return Object.fromEntries(Object.entries(expected).map(([key, item]) => [key, project(actual[key], item)]));
}

function addPolyfills() {
  assert.partialDeepStrictEqual = (actual, expected, message) =>
    assert.deepEqual(project(actual, expected), expected, message);
  addForTests(Promise, 'withResolvers', () => {
    const result = {};
    result.promise = new Promise((resolve, reject) => Object.assign(result, { resolve, reject }));
    return result;
  });
  addForTests(Array, 'fromAsync', async (source) => {
    const items = [];
    for await (const item of source) items.push(item);
    return items;
  });
}
