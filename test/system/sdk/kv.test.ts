import { describe } from 'node:test';
import { kvSuite } from '../../suites/sdk/kv-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('keys on members of Muster', () => kvSuite(startMuster));
