/** Runs what opens a connection, so that the connection makes no span in the application's traces. */
export type Untraced = <T>(open: () => T) => T;

/** A program without traces needs no more than this. */
export const runDirectly: Untraced = (open) => open();
