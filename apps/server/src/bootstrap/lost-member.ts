import { StartRefused } from '@muster/port/start-refused';

/** The cluster knows this member, whose data is gone: it can only join as another one. */
export class LostMember extends StartRefused {}
