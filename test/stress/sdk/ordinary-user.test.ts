/** The SDK's registrations, through gateways that call etcd as a user who is not root. */
import { describe } from 'node:test';
import { skip, startGateways } from '../../interop/sdk/gateways.ts';
import { registrationSuite } from '../../suites/sdk/registration-suite.ts';

describe('registrations on gateways before etcd', { skip }, () => registrationSuite(startGateways));
