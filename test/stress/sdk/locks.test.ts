import { describe } from 'node:test';
import { skip, startGateways } from '../../interop/sdk/gateways.ts';
import { locksSuite } from '../../suites/sdk/locks-suite.ts';

describe('locks on gateways before etcd', { skip }, () => locksSuite(startGateways));
