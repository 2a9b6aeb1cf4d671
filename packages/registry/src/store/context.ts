import type { StoreOptions } from '@muster/store-access';

/** What the parts need that only read and follow the store. */
export type RegistryContext = Omit<StoreOptions, 'budget'>;
