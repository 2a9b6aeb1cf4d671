import { describe } from 'node:test';
import { watchSuite } from '../../suites/sdk/watch-suite.ts';
import { skip, startGateways } from './gateways.ts';

describe('watches on gateways before etcd', { skip }, () => watchSuite(startGateways));
