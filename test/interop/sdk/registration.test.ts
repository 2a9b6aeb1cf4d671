import { describe } from 'node:test';
import { registrationSuite } from '../../suites/sdk/registration-suite.ts';
import { skip, startGateways } from './gateways.ts';

describe('registrations on gateways before etcd', { skip }, () => registrationSuite(startGateways));
