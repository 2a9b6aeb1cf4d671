/** The client of a remote cluster, on a real member of Muster. */

import { ALL_CASES } from '../../conformance/cases/index.ts';
import { runConformance } from '../../conformance/suite.ts';
import { remoteTarget } from '../../conformance/targets/remote.ts';
import { startMuster } from '../../support/muster.ts';

const start = async () => {
  const { endpoints, close } = await startMuster(1);
  return { endpoints, stop: close };
};
runConformance(remoteTarget('remote Muster', {}, start), ALL_CASES);
