import { describe } from 'node:test';
import { configReadersSuite } from '../../suites/sdk/config-readers-suite.ts';
import { configSuite } from '../../suites/sdk/config-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('configurations on members of Muster', () => configSuite(startMuster));
describe('their readers on members of Muster', () => configReadersSuite(startMuster));
