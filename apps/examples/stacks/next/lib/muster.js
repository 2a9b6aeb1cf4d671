import { connect } from '@muster/sdk';

// Next.js evaluates this module once for each bundle, and again after an edit. The global keeps one client.
globalThis.muster ??= connect();

export const { muster } = globalThis;
