import { route, setQuery } from './location.ts';

/** A longer list would be slow to draw. The page of each service links to its views anyway. */
const OPTIONS_MAX = 2000;

/** Narrows a view to one service, which is the parameter `service` of the URL. */
export function ServiceChoice({ names }: { readonly names: readonly string[] }) {
  const chosen = route.value.query.get('service') ?? '';
  const services = [chosen, ...names.slice(0, OPTIONS_MAX)].filter(Boolean).sort();
  const options = services.map((name): Option => [name, name]);
  return <Choice label="Service" name="service" options={[['', 'All services'], ...options]} />;
}

type Option = readonly [value: string, text: string];
type ChoiceProps = { readonly label: string; readonly name: string; readonly options: readonly Option[] };

/** Sets a parameter of the URL. A value that a link has brought along becomes a further option. */
export function Choice({ label, name, options }: ChoiceProps) {
  const chosen = route.value.query.get(name) ?? '';
  const texts = new Map(options);
  return (
    <select
      aria-label={label}
      value={chosen}
      onChange={(event) => setQuery({ [name]: event.currentTarget.value || undefined, before: undefined })}
    >
      {[...new Set([...texts.keys(), chosen])].map((value) => (
        <option key={value} value={value}>
          {texts.get(value) ?? value}
        </option>
      ))}
    </select>
  );
}
