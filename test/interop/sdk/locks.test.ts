import { describe } from 'node:test';
import { locksSuite } from '../../suites/sdk/locks-suite.ts';
import { skip, startGateways } from './gateways.ts';

describe('locks on gateways before etcd', { skip }, () => locksSuite(startGateways));
