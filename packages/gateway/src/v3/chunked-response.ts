import { abortedWhen } from '@muster/admission';
import { drainedOrClosed, type Steps } from '@muster/base';
import type { TextParts } from '@muster/etcd';
import type { IncomingHead, Responder } from '../http/exchange.ts';
import { getClientId } from '../http/request-body.ts';
import type { EtcdJson } from './etcd-json.ts';

/**
 * Writes the body of a long response in time slices, no faster than the client reads. Only one part of the text exists
 * at a time. The result is charged to the client's memory budget until everything is written.
 */
export async function sendParts(
  req: IncomingHead,
  res: Responder,
  { texts, heldBytes }: TextParts,
  { scheduler, deps }: EtcdJson,
): Promise<void> {
  const clientId = getClientId(req);
  const share = deps.budget.share(clientId, () => req.socket.destroy());
  const caller = abortedWhen(clientId, () => res.destroyed);
  share.hold(heldBytes);
  while (!res.destroyed) {
    if (scheduler.shouldYield) await scheduler.yield(caller);
    const written = scheduler.run(writeUntilFull(res, texts), caller);
    if (written instanceof Promise ? await written : written) {
      res.end();
      break;
    }
    if (res.writableNeedDrain) await drainedOrClosed(res);
  }
  share.hold(0);
}

/** Returns true when everything is written. */
function* writeUntilFull(res: Responder, texts: TextParts['texts']): Steps<boolean> {
  while (!res.destroyed) {
    const text = texts.next();
    if (text.done) return true;
    if (!res.write(text.value)) return false;
    yield;
  }
  return false;
}
