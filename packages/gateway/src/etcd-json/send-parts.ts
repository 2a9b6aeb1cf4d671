import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ByteBudget, Slices, Steps } from '@muster/base';
import type { TextParts } from '@muster/etcd';
import { cutAnswer } from '../middleware/open-requests.ts';
import { holderOf } from '../middleware/request-body.ts';

/**
 * Writes a long answer behind a head that is written, as fast as its client takes it and others leave time for it. One
 * part of its text is held at a time, and what it is made of counts for the client until all is written.
 */
export async function sendParts(
  req: IncomingMessage,
  res: ServerResponse,
  { texts, heldBytes }: TextParts,
  shared: { readonly slices: Slices; readonly budget: ByteBudget },
): Promise<void> {
  const holder = holderOf(req);
  const share = shared.budget.share(holder, () => cutAnswer(req, res));
  share.hold(heldBytes);
  while (!res.destroyed) {
    if (shared.slices.spent) await shared.slices.turn(holder);
    const written = shared.slices.run(writeUntilFull(res, texts), holder);
    if (written instanceof Promise ? await written : written) {
      res.end();
      break;
    }
    if (res.writableNeedDrain) await roomOrEnd(res);
  }
  share.hold(0);
}

/** True when everything is written. */
function* writeUntilFull(res: ServerResponse, texts: TextParts['texts']): Steps<boolean> {
  while (!res.destroyed) {
    const text = texts.next();
    if (text.done) return true;
    if (!res.write(text.value)) return false;
    yield;
  }
  return false;
}

function roomOrEnd(res: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const settle = (): void => {
      res.off('drain', settle);
      res.off('close', settle);
      resolve();
    };
    res.on('drain', settle);
    res.on('close', settle);
  });
}
