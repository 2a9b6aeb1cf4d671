import { describe } from 'node:test';
import { skip, startGateways } from '../../interop/sdk/gateways.ts';
import { configReadersSuite } from '../../suites/sdk/config-readers-suite.ts';
import { configSuite } from '../../suites/sdk/config-suite.ts';

describe('configurations on gateways before etcd', { skip }, () => configSuite(startGateways));
describe('their readers on gateways before etcd', { skip }, () => configReadersSuite(startGateways));
