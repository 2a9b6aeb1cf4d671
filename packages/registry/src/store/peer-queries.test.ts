import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getScheduler } from '@muster/admission';
import { utf8Text } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { PeerQuery, type QueryPeers } from './peer-queries.ts';

const about = (service: string) => ({ ns: 'default', service, revision: 1, named: false });

const createPeerQuery = (queryPeers: QueryPeers) =>
  new PeerQuery(
    { name: 'observers', questionsMax: 32, report: () => assert.fail() },
    getScheduler(new ManualClock()),
    queryPeers,
  );

function recorded() {
  const messages: string[] = [];
  const others = createPeerQuery(async (question) => {
    messages.push(utf8Text(question));
    return [];
  });
  return { messages, others };
}

test("a flood of questions does not delay another client's drain", async () => {
  const { messages, others } = recorded();
  const flooder = { address: '10.0.0.1', connection: {} };
  const asked = Array.from({ length: 1000 }, () => others.ask(about('flood'), flooder));
  await Promise.all([...asked, others.ask(about('drained'), { address: '10.0.0.2', connection: {} })]);
  assert.match(messages[0] ?? '', /drained/);
});

test('questions whose clients have left do not pile up behind a silent member', async () => {
  const others = createPeerQuery(() => new Promise(() => {}));
  void others.ask(about('first'), { connection: {} });
  await new Promise(setImmediate);
  let kept = 0;
  for (let i = 0; i < 1000; i++) {
    const client = { connection: {}, aborted: false };
    kept++;
    others.ask(about('left'), client)?.catch(() => kept--);
    client.aborted = true;
  }
  await new Promise(setImmediate);
  assert.equal(kept, 1);
});
