import { describe } from 'node:test';
import { callsFailingSuite } from '../../suites/sdk/calls-failing-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('failing calls by name', () => callsFailingSuite(startMuster));
