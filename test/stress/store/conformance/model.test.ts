import { ALL_CASES } from '../../../suites/conformance/cases/index.ts';
import { runConformance } from '../../../suites/conformance/suite.ts';
import { EtcdModel } from '../../../suites/model/etcd-model.ts';
import { RealClock } from '../../../support/real-clock.ts';

runConformance(
  {
    name: 'the model',
    lacks: {},
    start: async () => ({
      api: new EtcdModel(new RealClock()),
      passTime: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
      stop: async () => {},
    }),
  },
  ALL_CASES,
);
