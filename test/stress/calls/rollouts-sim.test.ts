import { testFlawedRepairs, testRollouts, testVisitors } from '../../tools/sim/verdicts/canary-suite.ts';

testRollouts(2000);
testFlawedRepairs();
testVisitors(Array.from({ length: 100 }, (_, i) => i + 1));
