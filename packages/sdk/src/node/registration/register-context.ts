import type { InternalClient } from '../../client.ts';
import type { Logger } from '../../core/events.ts';
import type { RestClient } from '../../transport/rest-client.ts';
import type { Tls } from '../process/environment.ts';

export type RegisterContext = {
  readonly client: InternalClient;
  readonly restClient: RestClient;
  readonly namespace: string | undefined;
  readonly logger: Logger;
  readonly readTls: () => Tls;
  readonly reportTraffic: boolean;
};
