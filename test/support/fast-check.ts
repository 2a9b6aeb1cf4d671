/** fast-check, with the seed of the test run instead of a random one. */
import * as fc from 'fast-check';
import { SEED } from './stress.ts';

fc.configureGlobal({ seed: SEED });

export { fc };
