import { describe } from 'node:test';
import { configReadersSuite } from '../../suites/sdk/config-readers-suite.ts';
import { configSuite } from '../../suites/sdk/config-suite.ts';
import { skip, startGateways } from '../sdk/gateways.ts';

describe('configurations on gateways before etcd', { skip }, () => configSuite(startGateways));
describe('their readers on gateways before etcd', { skip }, () => configReadersSuite(startGateways));
