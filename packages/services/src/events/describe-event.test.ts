import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RegistryEvent } from '@muster/contract';
import { describeRoutes } from '../routing/rules.ts';
import { formatEventSentence, wordEvent } from './describe-event.ts';

test('traffic rules are worded as what the service now does', () => {
  const beta = { headers: { 'x-beta': '1' }, to: [{ version: '3' }] };
  const split = { to: [{ weight: 80 }, { version: '2', weight: 20 }] };
  const word = (...rules: Parameters<typeof describeRoutes>) =>
    wordEvent({ type: 'rules', time: '', revision: 2, service: 's', to: describeRoutes(...rules) }).predicate;

  assert.equal(word([split]), 'now sends 20 % of its calls to version 2 and 80 % to its other instances');
  assert.equal(
    word([beta, { to: [{ zone: 'a' }] }], { cookie: 'id' }),
    'now sends the calls for x-beta=1 to version 3, and sends the other calls to the instances with zone=a, ' +
      'and keeps sessions together by the cookie id',
  );
});

test('an event is a sentence, whose colour is that of the state to which it has led', () => {
  const word = (event: Pick<RegistryEvent, 'type' | 'from' | 'to'>) => {
    const { subject, predicate, tone } = wordEvent({
      time: '',
      revision: 2,
      service: 's',
      instance: 'i',
      ...event,
    });
    return `${tone}: ${subject} ${predicate}`;
  };
  assert.equal(
    word({ type: 'health', from: 'passing', to: 'critical' }),
    'bad: s/i went from passing to critical',
  );
  assert.equal(
    word({ type: 'health', from: 'critical', to: 'passing' }),
    'good: s/i went from critical to passing',
  );
  assert.equal(
    word({ type: 'override', to: 'status=draining, weight=5' }),
    'warn: s/i was set to draining, weight 5',
  );
  for (const [from, to, sentence] of [
    ['weight=5', undefined, 'neutral: s/i got its own weight back'],
    ['status=draining, weight=5', 'weight=5', 'good: s/i was resumed'],
    ['status=draining, tags=a,b', undefined, 'good: s/i was resumed, and got its own tags back'],
    ['weight=5', 'weight=5, status=draining', 'warn: s/i was set to draining'],
    ['status=draining', 'status=draining, weight=5', 'neutral: s/i was set to weight 5'],
    ['status=draining', 'status=draining', 'neutral: s/i got another reason for its override'],
  ] as const)
    assert.equal(word({ type: 'override', from, ...(to && { to }) }), sentence);
});

test('a sentence for a chat has the namespace, the author and the reason', () => {
  const event = { type: 'deregistered', time: '', revision: 2, service: 'a', instance: 'b' } as const;
  assert.equal(formatEventSentence(event), 'a/b deregistered.');
  assert.equal(
    formatEventSentence({ ...event, ns: 'prod', user: 'ann', address: '10.0.0.1', reason: 'bad disk' }),
    'In prod: a/b deregistered by ann at 10.0.0.1: "bad disk".',
  );
});
