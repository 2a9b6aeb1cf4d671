import type { Member } from '@muster/member';

/** The timeout of one attempt. */
const ATTEMPT_MS = 1000;
const PAUSE_MS = 20;

/** Resolves once this member is in contact with a leader and can serve a linearizable read. */
export function untilServing(member: Member, isStopping: () => boolean): Promise<void> {
  const done = Promise.withResolvers<void>();
  const attempt = (): void => {
    if (isStopping()) return done.reject(new Error('stopped before the member could serve'));
    member.reads.wait(ATTEMPT_MS, (error) => {
      if (error === undefined) done.resolve();
      // A member that is resetting or was removed fails at once, so pause to avoid a busy loop.
      else if (error.code === 'STOPPED') member.clock.schedule(PAUSE_MS, attempt);
      else member.clock.defer(attempt);
    });
  };
  attempt();
  return done.promise;
}
