import { describe } from 'node:test';
import { registrationSuite } from '../../suites/sdk/registration-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('registrations on members of Muster', () => registrationSuite(startMuster));
