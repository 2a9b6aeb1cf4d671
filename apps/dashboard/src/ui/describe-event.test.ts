import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RegistryEvent } from '@muster/contract';
import { wordEvent } from './describe-event.ts';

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
  assert.equal(word({ type: 'override', from: 'weight=5' }), 'good: s/i had its override weight=5 cleared');
});
