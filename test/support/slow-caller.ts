import { once } from 'node:events';
import { WATCH_PROTOCOL } from '@muster/contract';
import { WebSocket } from 'ws';

/** A caller that acknowledges changes only when it is told to. */
export async function slowCaller(endpoint: string, service: string, client: string, token?: string) {
  const socket = new WebSocket(`${endpoint.replace('http', 'ws')}/v1/watch`, WATCH_PROTOCOL);
  const send = (frame: object) => socket.send(JSON.stringify(frame));
  let [rev, acknowledged] = [0, 0];
  socket.on('message', (data) => {
    const frame = JSON.parse(String(data));
    if (frame.id === 's') rev = frame.rev ?? rev;
    if (frame.t === 'snap') send({ t: 'ack', id: 's', rev: (acknowledged = rev) });
  });
  await once(socket, 'open');
  if (token) send({ t: 'auth', token });
  send({ t: 'hello', v: 1, client });
  send({ t: 'sub', id: 's', sel: { service: { name: service, calls: true } }, snapshot: true });
  /** Waits for a change, if none has come yet. */
  const acknowledge = async () => {
    while (rev === acknowledged) await once(socket, 'message');
    send({ t: 'ack', id: 's', rev: (acknowledged = rev) });
  };
  return { acknowledge, close: () => socket.close() };
}
