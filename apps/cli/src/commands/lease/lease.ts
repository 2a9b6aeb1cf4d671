import { ERRORS, idToHex } from '@muster/contract';
import { mayPass, renewals } from '../../client/session.ts';
import { bool } from '../../flags/flag.ts';
import { parseDecimal, parseLeaseId } from '../../flags/numbers.ts';
import { verb } from '../../parser/command.ts';
import { doneView } from '../../print/header.ts';
import { grantView, keepAliveView, leasesView, timeToLiveView } from '../../print/lease-views.ts';
import { badArgs, CommandFailure, Exit, errorText, isRefusedLogin, onlyArg } from '../../process/failure.ts';

const BAD_ID = 'bad lease ID arg';

export const LEASE_VERBS = [
  verb({
    name: 'grant',
    summary: 'Creates leases',
    usage: 'TTL',
    async run(call) {
      const text = onlyArg(call.args, 'lease grant command needs TTL argument');
      const ttlSeconds = parseDecimal(text, (reason) => badArgs(`bad TTL (${reason})`));
      const { api, options } = await call.connect();
      const granted = api.leaseGrant({ id: 0n, ttlSeconds }, options(call.signal));
      return grantView(await granted.catch(explained('grant')));
    },
  }),
  verb({
    name: 'keep-alive',
    summary: 'Keeps leases alive (renew)',
    usage: 'LEASE_ID',
    flags: {
      once: bool('Resets the keep-alive time to its original value and exits immediately'),
    },
    /** Renews three times per TTL until the lease is gone or the command is stopped. */
    async run(call) {
      const text = onlyArg(call.args, 'lease keep-alive command needs lease ID as argument');
      const id = parseLeaseId(text, BAD_ID);
      const { api, options } = await call.connect();
      const first = await api.leaseKeepAlive({ id }, options(call.signal));
      if (first.ttlSeconds > 0) {
        await call.printer.print(keepAliveView(first));
        if (call.flags.once) return;
        for await (const kept of renewals(api, first, call.signal, mayPass))
          await call.printer.print(keepAliveView(kept));
      }
      if (call.flags.once) throw new CommandFailure(ERRORS.LEASE_NOT_FOUND.text, Exit.BAD_CONNECTION);
      if (call.signal.aborted) return;
      if (call.printer.format === 'simple') call.io.out(`lease ${idToHex(id)} expired or revoked.\n`);
    },
  }),
  verb({
    name: 'list',
    summary: 'List all active leases',
    async run(call) {
      return leasesView(await call.send((api, options) => api.leaseLeases(options)));
    },
  }),
  verb({
    name: 'revoke',
    summary: 'Revokes leases',
    usage: 'LEASE_ID',
    async run(call) {
      const text = onlyArg(call.args, 'lease revoke command needs 1 argument');
      const id = parseLeaseId(text, BAD_ID);
      const { api, options } = await call.connect();
      const result = await api.leaseRevoke({ id }, options(call.signal)).catch(explained('revoke'));
      return doneView(`lease ${idToHex(id)} revoked\n`, 'LeaseRevokeResponse', result);
    },
  }),
  verb({
    name: 'timetolive',
    summary: 'Get lease information',
    usage: 'LEASE_ID',
    flags: { keys: bool('Get keys attached to this lease') },
    async run(call) {
      const text = onlyArg(call.args, 'lease timetolive command needs lease ID as argument');
      const id = parseLeaseId(text, BAD_ID);
      const { keys } = call.flags;
      return timeToLiveView(
        await call.send((api, options) => api.leaseTimeToLive({ id, keys }, options)),
        keys,
      );
    },
  }),
];

function explained(what: string): (error: unknown) => never {
  return (error) => {
    throw isRefusedLogin(error) ? error : new CommandFailure(`failed to ${what} lease (${errorText(error)})`);
  };
}
