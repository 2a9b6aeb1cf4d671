import { describe } from 'node:test';
import { grpcNamesSuite } from '../../suites/sdk/grpc-names-suite.ts';
import { startMuster } from '../../support/muster.ts';

describe('gRPC by name', () => grpcNamesSuite(startMuster));
