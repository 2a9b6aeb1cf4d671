import {
  testBadChanges,
  testHarmlessChanges,
  testSpecialCases,
} from '../../tools/sim/verdicts/trial-suite.ts';

testHarmlessChanges(5000);
testBadChanges(100);
testSpecialCases(20);
