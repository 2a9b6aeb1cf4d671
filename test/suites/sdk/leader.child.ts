/** Has a lock of the kind that it is told, until it is told to stop. */
import { once } from 'node:events';
import { connect, type Lock } from '@muster/sdk';

const muster = connect();
const hold = async ({ signal }: Lock) => {
  console.log('has it');
  await once(signal, 'abort');
  console.log(signal.reason.message);
  if (kind === 'stubborn') await new Promise(() => {});
};
const [, , kind, name = ''] = process.argv;
if (kind === 'leader' || kind === 'stubborn') await muster.leader(name, { value: 'child' }, hold);
else if (kind === 'semaphore') await muster.semaphore(name, { places: 1 }, hold);
else if (kind === 'lock') await hold(await muster.lock(name));
