import { testBadChanges, testHarmlessChanges, testSpecialCases } from '../../tools/sim/trials/suite.ts';

testHarmlessChanges(40);
testBadChanges(4);
testSpecialCases(1);
