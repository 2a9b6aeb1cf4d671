import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { ServiceEvent, Instance as WireInstance } from '@muster/contract';
import { SILENT_LOGGER } from '../src/core/events.ts';
import { type Diff, LiveServiceView } from '../src/services/service-view.ts';
import { Connection } from '../src/transport/connection.ts';
import { Endpoints } from '../src/transport/endpoints.ts';
import type { Tokens } from '../src/transport/tokens.ts';
import { FakeTransport } from './fake-transport.ts';

export function setup(login?: Tokens) {
  const clock = new ManualClock();
  const prng = new Prng(1);
  const transport = new FakeTransport();
  const endpoints = new Endpoints(['a:1'], clock, prng);
  const logger = SILENT_LOGGER;
  const connection = new Connection({
    endpoints,
    transport,
    clock,
    prng,
    logger,
    headers: {},
    clientName: 't',
    login,
  });
  const view = new LiveServiceView('orders', {}, { connection, clock, namespace: undefined });
  const diffs: Diff[] = [];
  view.on('change', (diff) => diffs.push(diff));
  let rev = 10;
  const id = () => transport.socket.subs.at(-1)?.id ?? '';
  const snapshot = (ids: readonly string[]) => {
    const items = ids.map((each) => instance(each, rev));
    transport.socket.say({ t: 'subd', id: id(), mode: 'snapshot', rev });
    transport.socket.say({ t: 'snap', id: id(), rev, items, more: false });
  };
  return {
    clock,
    transport,
    view,
    diffs,
    /** Sends the first snapshot, with these instances. */
    begin(ids: readonly string[]) {
      transport.socket.welcome();
      snapshot(ids);
    },
    snapshot,
    event(...events: ((rev: number) => ServiceEvent | ServiceEvent[])[]) {
      rev++;
      transport.socket.say({ t: 'ev', id: id(), rev, events: events.flatMap((make) => make(rev)) });
      clock.advance(0);
    },
    get ids() {
      return view.instances.map(({ id }) => id);
    },
  };
}

export function instance(
  id: string,
  modRevision: number,
  status: WireInstance['status'] = 'up',
): WireInstance {
  return {
    service: 'orders',
    id,
    status,
    health: 'passing',
    weight: 1,
    tags: [],
    metadata: {},
    createRevision: 1,
    modRevision,
  };
}
