/** The data directory without `--data-dir`. It is not etcd's, because neither program reads the other's files. */
export const defaultDataDir = (name: string): string => `${name}.muster`;
