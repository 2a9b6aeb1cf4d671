import { rawBytes } from '@muster/base';
import { acquire, type Won } from '../../client/mutex.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { getView } from '../../print/kv-views.ts';
import { badArgs, CommandFailure } from '../../process/failure.ts';
import { aborted } from '../../process/pause.ts';
import type { ELECT_FLAGS } from './flags.ts';

const ELECTION_TTL_SECONDS = 60;

export const elect: RunVerb<typeof ELECT_FLAGS> = async (call) => {
  const [name, proposal] = call.args;
  if (name === undefined || call.args.length > 2) {
    throw badArgs('elect takes one election name argument and an optional proposal argument');
  }
  if (proposal === undefined) return observe(call, name);
  if (call.flags.listen) throw badArgs('proposal given but -l is set');
  await campaign(call, name, proposal);
};

async function observe(call: VerbCall<typeof ELECT_FLAGS>, name: string): Promise<void> {
  const { concurrency } = await call.connect();
  const request = { name: rawBytes(name) };
  for await (const leader of concurrency.observe(request, { signal: call.signal })) {
    await printLeader(call, leader);
  }
  if (!call.signal.aborted) throw new CommandFailure('election observation ended');
}

/** Leads until the command is stopped, then resigns. */
async function campaign(call: VerbCall<typeof ELECT_FLAGS>, name: string, proposal: string): Promise<void> {
  const client = await call.connect();
  const wanted = { name: rawBytes(name), value: rawBytes(proposal), ttlSeconds: ELECTION_TTL_SECONDS };
  const { session, won } = await acquire(client, wanted, call.signal);
  try {
    await printLeader(call, won);
    await aborted(session.ended);
    if (session.lost) throw new CommandFailure('elect: session expired');
  } finally {
    // Revoking the lease deletes the leader's key.
    await session.close();
  }
}

function printLeader(call: VerbCall<typeof ELECT_FLAGS>, { header, kv }: Won): Promise<void> {
  const result = { header, revision: header.revision ?? 0, kvs: [kv], more: false, count: 1 };
  return call.printer.print(getView(result));
}
