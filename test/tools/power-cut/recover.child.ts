/** Opens one state after another, as it is told on stdin, a request a line, and answers on stdout. */
import { createInterface } from 'node:readline';
import { type RecoveryRequest, recover } from './recovery.ts';

for await (const line of createInterface({ input: process.stdin })) {
  const outcome = await recover(JSON.parse(line) as RecoveryRequest);
  process.stdout.write(`${JSON.stringify(outcome)}\n`);
}
