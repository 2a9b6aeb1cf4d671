/** Which files of `config/` are Muster's. Many frameworks keep their own settings in a folder of that name, with passwords among them. */

export type WatchedConfigs = {
  /** The names of the configurations. A star at the end of one stands for any rest. */
  readonly names: readonly string[];
  /** The namespaces whose folders count. */
  readonly namespaces: readonly string[];
};

/** Tells whether a file is selected, or a folder may hold such a file. `path` has the segments below `config/`, and for a file ends as its name does. */
export function isSelected(
  { names, namespaces }: WatchedConfigs,
  path: readonly string[],
  isFolder: boolean,
): boolean {
  const isAtTop = path.length === 1 && !isFolder;
  if (!isAtTop && !namespaces.includes(path[0] ?? '')) return false;

  const rest = isAtTop ? path : path.slice(1);
  if (isFolder) {
    const prefix = rest.map((segment) => `${segment}/`).join('');
    return names.some((name) => name.startsWith(prefix) || matches(name, prefix));
  }

  return names.some((name) => matches(name, rest.join('/')));
}

function matches(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}
