import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { readCommandLine } from './command-line.ts';
import { buildConfig } from './config.ts';

describe("the gateway's limits", () => {
  const of = (...args: string[]) => buildConfig(readCommandLine(args, {})).gateway;

  it('follow the flags, and fit each other whatever these say', () => {
    assert.equal(of('--max-request-bytes=8388608').bodyBytes, 16777216);
    assert.equal(of('--max-request-bytes=8388608').valueBytes, 8388608);
    assert.equal(of('--max-body-bytes=1000').valueBytes, 1000);
    assert.equal(of('--max-body-bytes=1000').keyBytes, 1000);
    assert.equal(of('--max-buffered-bytes=1').outFrameBytes, 1);
    assert.equal(of('--headers-timeout=1500us').headersTimeoutMs, 2);
    assert.ok(of('--headers-timeout=900h').headersTimeoutMs < 2 ** 31, "Node's timers would fire at once");
    assert.throws(() => of('--headers-timeout=9999999999999h'), /value out of range/);
  });
});
