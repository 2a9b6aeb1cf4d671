import { describe } from 'node:test';
import { rolloutsSuite } from '../../../suites/sdk/rollouts-suite.ts';
import { startMuster } from '../../../support/muster.ts';

describe('rollouts on members of Muster', () => rolloutsSuite(startMuster));
