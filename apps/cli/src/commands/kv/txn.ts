import type { DeleteRangeRequest, TxnRequest } from '@muster/kv';
import type { RunVerb } from '../../parser/command.ts';
import { txnView } from '../../print/kv-views.ts';
import { badArgs, CommandFailure, Exit } from '../../process/failure.ts';
import { readLines } from '../../process/io.ts';
import type { TXN_FLAGS } from './flags.ts';
import { refuseRegistryDeletion } from './registry-guard.ts';
import { parseCompare, parseOperation, type TxnOperation } from './txn-parser.ts';

export const txn: RunVerb<typeof TXN_FLAGS> = async (call) => {
  if (call.args.length > 0) throw badArgs('txn command does not accept argument');
  const lines = readLines(call.io.stdin, call.signal);
  const prompt = (text: string) => {
    if (call.flags.interactive) call.io.out(`${text}:\n`);
  };
  prompt('compares');
  const compare = await paragraph(lines, parseCompare);
  prompt('success requests (get, put, del)');
  const success = await paragraph(lines, parseOperation);
  prompt('failure requests (get, put, del)');
  const failure = await paragraph(lines, parseOperation);
  await refuseRegistryDeletion(call, listUnconfirmedDeletions([...success, ...failure]));
  const request: TxnRequest = { compare, success, failure };
  await call.printer.print(txnView(await call.send((api, options) => api.txn(request, options))));
};

function listUnconfirmedDeletions(operations: readonly TxnOperation[]): DeleteRangeRequest[] {
  return operations.flatMap((op) => (op.type === 'deleteRange' && !op.isConfirmed ? [op.deleteRange] : []));
}

/** Lines up to an empty one. */
async function paragraph<T>(lines: AsyncGenerator<string>, parse: (line: string) => T): Promise<T[]> {
  const parsed: T[] = [];
  for (;;) {
    const next = await lines.next();
    if (next.done) throw new CommandFailure('EOF', Exit.INVALID_INPUT);
    if (next.value.trim() === '') return parsed;
    parsed.push(parse(next.value.trim()));
  }
}
