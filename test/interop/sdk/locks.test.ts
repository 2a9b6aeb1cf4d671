import { describe } from 'node:test';
import { locksSuite } from '../../sdk/locks-suite.ts';
import { skip, startGateways } from './gateways.ts';

describe('locks on gateways before etcd', { skip }, () => locksSuite(startGateways));
