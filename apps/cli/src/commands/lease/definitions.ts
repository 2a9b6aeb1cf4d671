import { bool } from '../../flags/flag.ts';
import { type Group, verb } from '../../parser/command.ts';

export const KEEP_ALIVE_FLAGS = {
  once: bool('Resets the keep-alive time to its original value and exits immediately'),
};
export const TIME_TO_LIVE_FLAGS = { keys: bool('Get keys attached to this lease') };

export const LEASE: Group = {
  name: 'lease',
  summary: 'Lease related commands',
  children: [
    verb({
      name: 'grant',
      summary: 'Creates leases',
      usage: '<ttl>',
      load: async () => (await import('./lease.ts')).leaseGrant,
    }),
    verb({
      name: 'keep-alive',
      summary: 'Keeps leases alive (renew)',
      usage: '[options] <leaseID>',
      flags: KEEP_ALIVE_FLAGS,
      load: async () => (await import('./lease.ts')).leaseKeepAlive,
    }),
    verb({
      name: 'list',
      summary: 'List all active leases',
      load: async () => (await import('./lease.ts')).leaseList,
    }),
    verb({
      name: 'revoke',
      summary: 'Revokes leases',
      usage: '<leaseID>',
      load: async () => (await import('./lease.ts')).leaseRevoke,
    }),
    verb({
      name: 'timetolive',
      summary: 'Get lease information',
      usage: '<leaseID> [options]',
      flags: TIME_TO_LIVE_FLAGS,
      load: async () => (await import('./lease.ts')).leaseTimeToLive,
    }),
  ],
};
