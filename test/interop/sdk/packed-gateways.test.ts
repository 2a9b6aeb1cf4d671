import { drainsSuite } from '../../suites/sdk/drains-suite.ts';
import { registrationSuite } from '../../suites/sdk/registration-suite.ts';
import { watchSuite } from '../../suites/sdk/watch-suite.ts';
import { describeOnPackedGateways } from './packed-gateways.ts';

describeOnPackedGateways('registrations', registrationSuite);
describeOnPackedGateways('watches', watchSuite);
describeOnPackedGateways('drains', drainsSuite);
