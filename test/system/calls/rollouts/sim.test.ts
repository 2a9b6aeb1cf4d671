import { testRollouts, testVisitors } from '../../../tools/sim/verdicts/canary-suite.ts';

testRollouts(4);
// In the world 47, one visitor makes half of the calls, which overloads the new version.
testVisitors([9, 16, 47]);
