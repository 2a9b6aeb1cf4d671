import { testRollouts } from '../../tools/sim/rollouts/suite.ts';

testRollouts(15);
