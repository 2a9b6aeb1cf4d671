import { describe } from 'node:test';
import { callsSuite } from '../../suites/sdk/calls-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('calls by name', () => callsSuite(startMuster));
