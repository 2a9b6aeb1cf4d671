import { testRollouts, testVisitors } from '../tools/sim/verdicts/canary-suite.ts';

testRollouts(2000);
testVisitors(Array.from({ length: 100 }, (_, i) => i + 1));
