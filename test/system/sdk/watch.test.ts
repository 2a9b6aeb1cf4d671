import { describe } from 'node:test';
import { watchSuite } from '../../suites/sdk/watch-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('watches on members of Muster', () => watchSuite(startMuster));
