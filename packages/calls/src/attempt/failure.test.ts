import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CONSEQUENCES,
  classifyEnding,
  classifyFailure,
  type FailureFacts,
  type FailureKind,
  type Retry,
} from './failure.ts';
import type { Interruption } from './response-progress.ts';

type Given = Partial<FailureFacts> & { code?: string; name?: string; isLate?: boolean; isUnread?: boolean };

const toSymptoms = ({ code, name, ...given }: Given): FailureFacts => ({
  error: { code, name },
  state: 'sent',
  hasResponse: false,
  isAborted: false,
  hasBodyFailed: false,
  ...given,
});

const BEFORE_RESPONSE: [given: Given, failure: FailureKind, status: string | undefined, retry: Retry][] = [
  [{ state: 'connecting', code: 'ECONNREFUSED' }, 'refused', 'refused', 'unsent'],
  [{ state: 'misdirected' }, 'refused', 'refused', 'unsent'],
  [{ state: 'connecting', code: 'ECONNRESET' }, 'unreachable', 'unreachable', 'unsent'],
  [{ state: 'connecting', code: 'ETIMEDOUT', isLate: true }, 'unreachable', 'unreachable', 'unsent'],
  [{ code: 'ECONNRESET' }, 'reset', 'reset', 'sent'],
  [{ error: null }, 'reset', 'reset', 'sent'],
  [{ isLate: true }, 'timeout', 'timeout', 'sent'],
  [{ isUnread: true }, 'unread', undefined, 'unread'],
  [{ state: 'overtaken' }, 'overtaken', undefined, 'unsent'],
  [{ state: 'declined' }, 'declined', undefined, 'missing'],
  [{ state: 'connecting', code: 'EMFILE' }, 'exhaustedBeforeSending', undefined, 'unsent'],
  [{ code: 'ENOBUFS' }, 'exhaustedAfterSending', undefined, 'sent'],
  [{ state: 'connecting', isAborted: true, isLate: true }, 'abandoned', undefined, 'never'],
  [{ isAborted: true }, 'cancelled', 'cancelled', 'never'],
  [{ isAborted: true, isLate: true }, 'deadlineExceeded', 'timeout', 'never'],
  [{ state: 'connecting' }, 'invalid', undefined, 'never'],
  [{ code: 'UND_ERR_INVALID_ARG' }, 'invalid', undefined, 'never'],
  [{ name: 'TypeError' }, 'invalid', undefined, 'never'],
  [{ code: 'ECONNRESET', hasBodyFailed: true }, 'invalid', undefined, 'never'],
  [{ state: 'misdirected', hasBodyFailed: true }, 'invalidAndRefused', 'refused', 'never'],
];

for (const [given, ...expected] of BEFORE_RESPONSE)
  test(`before a response, ${JSON.stringify(given)} is ${expected[0]}`, () => {
    const failure = classifyFailure(toSymptoms(given), { isLate: false, isUnread: false, ...given });
    const { status, retry } = CONSEQUENCES[failure];
    assert.deepEqual([failure, status, retry], expected);
  });

test('every kind of failure has an example', () => {
  assert.deepEqual(
    new Set(BEFORE_RESPONSE.map(([, failure]) => failure)),
    new Set(Object.keys(CONSEQUENCES)),
  );
});

const DURING_RESPONSE: [Given, Interruption][] = [
  [{ code: 'ECONNRESET' }, 'cut'],
  [{ name: 'TypeError' }, 'cut'],
  [{ code: 'UND_ERR_BODY_TIMEOUT' }, 'timeout'],
  [{ name: 'TimeoutError', isAborted: true }, 'timeout'],
  [{ isAborted: true }, 'cancelled'],
  [{ code: 'ENOBUFS' }, 'cancelled'],
];

for (const [given, ending] of DURING_RESPONSE)
  test(`during a response, ${JSON.stringify(given)} is ${ending}`, () => {
    assert.equal(classifyEnding(toSymptoms({ ...given, hasResponse: true })), ending);
  });
