import { describeOnPackedGateways } from '../../interop/sdk/packed-gateways.ts';
import { drainsSuite } from '../../suites/sdk/drains-suite.ts';
import { registrationSuite } from '../../suites/sdk/registration-suite.ts';
import { watchSuite } from '../../suites/sdk/watch-suite.ts';

describeOnPackedGateways('registrations', registrationSuite);
describeOnPackedGateways('watches', watchSuite);
describeOnPackedGateways('drains', drainsSuite);
