import { describe } from 'node:test';
import { registrationSuite } from '../../sdk/registration-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('registrations on members of Muster', () => registrationSuite(startMuster));
