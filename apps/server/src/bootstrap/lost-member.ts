import { StartRefused } from '@muster/port/start-refused';

/** The cluster knows this member, but its data is gone. It can rejoin only under a new id. */
export class LostMember extends StartRefused {}
