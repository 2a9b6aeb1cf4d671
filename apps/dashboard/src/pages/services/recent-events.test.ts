import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selectRecentEvents } from './recent-events.ts';

test('a busy service gets only the room that the others leave', () => {
  const events = [...`${'w'.repeat(50)}aab`].map(
    (service) => ({ type: 'status', service, time: '', revision: 1 }) as const,
  );
  const shown = selectRecentEvents(events).map(({ service }) => service);
  assert.equal(shown.join(''), 'wwwwwwwaab');
});
