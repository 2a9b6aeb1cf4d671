import { drainsSuite } from '../../sdk/drains-suite.ts';
import { registrationSuite } from '../../sdk/registration-suite.ts';
import { watchSuite } from '../../sdk/watch-suite.ts';
import { describeOnPackedGateways } from './packed-gateways.ts';

describeOnPackedGateways('registrations', registrationSuite);
describeOnPackedGateways('watches', watchSuite);
describeOnPackedGateways('drains', drainsSuite);
