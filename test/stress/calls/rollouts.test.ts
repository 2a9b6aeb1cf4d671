import { describe } from 'node:test';
import { skip, startGateways } from '../../interop/sdk/gateways.ts';
import { rolloutsSuite } from '../../suites/sdk/rollouts-suite.ts';

describe('rollouts on gateways before etcd', { skip }, () =>
  rolloutsSuite(async (size) => {
    const cluster = await startGateways(size);
    // The gateway that reads a service first is elected.
    await fetch(`${cluster.endpoints[0]}/v1/services/any/instances`);
    return { ...cluster, leader: async () => 0 };
  }),
);
