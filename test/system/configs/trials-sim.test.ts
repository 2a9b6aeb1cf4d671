import {
  testBadChanges,
  testHarmlessChanges,
  testSpecialCases,
} from '../../tools/sim/verdicts/trial-suite.ts';

testHarmlessChanges(40);
testBadChanges(4);
testSpecialCases(1);
