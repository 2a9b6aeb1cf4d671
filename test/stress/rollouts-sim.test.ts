import { testRollouts } from '../tools/sim/rollouts/suite.ts';

testRollouts({ rollouts: 1000, others: 100 });
