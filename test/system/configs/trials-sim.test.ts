import {
  testBadChanges,
  testHarmlessChanges,
  testSpecialCases,
} from '../../tools/sim/verdicts/trial-suite.ts';

testHarmlessChanges(10);
testBadChanges(2);
testSpecialCases(1);
