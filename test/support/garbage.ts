/** Lets a test check that memory is released, without a flag on Node's command line. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

/** Runs a full garbage collection. The target of a `WeakRef` survives it in the turn in which it was made or read. */
export const collectGarbage = runInNewContext('gc') as () => void;
