import { route, setQuery } from './location.ts';

/** A longer list would be slow to draw. The page of each service links to its views anyway. */
const OPTIONS_MAX = 2000;

/** Narrows a view to one service, which is the parameter `service` of the URL. */
export function ServiceChoice({ names }: { readonly names: readonly string[] }) {
  const chosen = route.value.query.get('service') ?? '';
  const options = [...new Set([chosen, ...names.slice(0, OPTIONS_MAX)])].filter(Boolean).sort();
  return (
    <select
      aria-label="Service"
      value={chosen}
      onChange={(event) => setQuery({ service: event.currentTarget.value || undefined, before: undefined })}
    >
      <option value="">All services</option>
      {options.map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}
