import { describe } from 'node:test';
import { locksSuite } from '../../suites/sdk/locks-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('locks on members of Muster', () => locksSuite(startMuster));
