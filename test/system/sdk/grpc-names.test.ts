import { describe } from 'node:test';
import { grpcNamesSuite } from '../../suites/sdk/grpc-names-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('gRPC by name', { timeout: 60_000 }, () => grpcNamesSuite(startMuster));
