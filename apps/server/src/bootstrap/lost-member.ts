import { StartRefused } from '@muster/process';

/** The cluster knows this member, but its data is gone. It can rejoin only under a new id. */
export class LostMember extends StartRefused {}
