import { testRollouts, testVisitors } from '../../tools/sim/rollouts/suite.ts';

testRollouts(15);
testVisitors([9, 16]);
