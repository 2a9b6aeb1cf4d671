import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type RegistryEvent, shownInstance } from '@muster/contract';
import { wordEvent } from '../../ui/describe-event.ts';
import { fieldChanges } from './fields.ts';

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

test('fields are compared as callers see them, member by member', () => {
  const instance = (modRevision: number, fields: object) =>
    shownInstance(
      { service: 's', id: 'i' },
      { value: new TextEncoder().encode(JSON.stringify(fields)), lease: 0n, createRevision: 2, modRevision },
    );
  const before = instance(2, { tags: ['a'], metadata: { same: '1', team: 'red' } });
  const after = instance(3, { metadata: { same: '1', team: 'blue' }, override: { status: 'draining' } });
  assert.deepEqual(fieldChanges(before, after).map(Object.values), [
    ['status', 'up', 'draining'],
    ['tags', 'a', undefined],
    ['metadata.team', 'red', 'blue'],
    ['override.status', undefined, 'draining'],
  ]);
});
