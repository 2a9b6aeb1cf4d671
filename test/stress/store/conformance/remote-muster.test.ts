/** The client of a remote cluster, on a real member of Muster. */

import { ALL_CASES } from '../../../suites/conformance/cases/index.ts';
import { runConformance } from '../../../suites/conformance/suite.ts';
import { remoteTarget } from '../../../suites/conformance/targets/remote.ts';
import { startMuster } from '../../../support/muster.ts';

const start = async () => {
  const { endpoints, close } = await startMuster(1);
  return { endpoints, stop: close };
};
runConformance(remoteTarget('remote Muster', {}, start), ALL_CASES);
