/** Turns an event's short form of traffic rules, which `describeRoutes` writes, into what the service now does. */
const LIST = new Intl.ListFormat('en-GB');

const nameTarget = (target: string): string =>
  target === 'the rest'
    ? 'its other instances'
    : (/^version=(\S+)$/.exec(target)?.[0].replace('=', ' ') ?? `the instances with ${target}`);

/** `calls` names those that the route takes, unless it has conditions of its own. */
function wordRoute(route: string, calls: string): string {
  if (route.startsWith('affinity ')) return route.replace('affinity', 'keeps sessions together');

  const [targets = '', conditions] = route.split(' -> ').reverse();
  const taken = conditions === undefined ? calls : `the calls for ${conditions}`;
  const shares = [...targets.matchAll(/(.+?) ([\d.]+ %)(?:, |$)/g)];
  if (shares.length === 0)
    return `sends ${taken} to ${targets === 'the rest' ? 'any instance' : nameTarget(targets)}`;

  // The rest has a meaning only after the targets that it leaves out.
  shares.sort((a, b) => Number(a[1] === 'the rest') - Number(b[1] === 'the rest'));
  const parts = shares.map(([, target = '', share], at) =>
    at === 0 ? `${share} of ${taken} to ${nameTarget(target)}` : `${share} to ${nameTarget(target)}`,
  );
  return `sends ${LIST.format(parts)}`;
}

/** Returns a predicate, such as `now sends 20 % of its calls to version 2 and 80 % to its other instances`. */
export function wordRules(rules: string): string {
  // An event leaves out the middle of a long text, whose routes would then be worded wrongly.
  if (rules.includes('…')) return `has new traffic rules: ${rules}`;

  const routes = rules
    .split('; ')
    .map((route, at) => wordRoute(route, at === 0 ? 'its calls' : 'the other calls'));
  return `now ${routes.join(', and ')}`;
}
