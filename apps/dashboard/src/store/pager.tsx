import { label, rawOfParams, rawParam } from '../api/raw-names.ts';
import { hrefWith, route } from '../ui/location.ts';

/** The first key of the page, which the URL has as `start`. */
export const pageStart = (): string | undefined => rawOfParams(route.value.query, 'start');

type PagerProps = { readonly next: string | undefined; readonly more?: string };

/** Pages through keys, whose number is not known. The browser's Back button goes to the previous page. */
export function Pager({ next, more = 'More follow.' }: PagerProps) {
  const start = pageStart();
  if (start === undefined && next === undefined) return null;
  const first = { start: undefined, startB64: undefined };
  return (
    <div class="pager">
      <span class="muted">
        {start !== undefined && `From ${label(start)} on. `}
        {next !== undefined && more}
      </span>
      {start !== undefined && (
        <a class="button" href={hrefWith(first)}>
          First page
        </a>
      )}
      {next !== undefined && (
        <a
          class="button"
          href={hrefWith({ ...first, ...rawParam('start', next) })}
          onClick={() => scrollTo(0, 0)}
        >
          Next page
        </a>
      )}
    </div>
  );
}
