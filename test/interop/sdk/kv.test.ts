import { describe } from 'node:test';
import { kvSuite } from '../../suites/sdk/kv-suite.ts';
import { skip, startGateways } from './gateways.ts';

describe('keys on gateways before etcd', { skip }, () => kvSuite(startGateways));
