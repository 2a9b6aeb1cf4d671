const FORMAT = new Intl.DateTimeFormat('en-US', {
  dateStyle: 'medium',
  timeStyle: 'medium',
  hourCycle: 'h23',
});

/** Shows the time of a version in the reader's time zone. */
export function When({ at }: { readonly at: string | undefined }) {
  const ms = Date.parse(at ?? '');
  if (Number.isNaN(ms)) return null;
  return (
    <time dateTime={at} title={at}>
      {FORMAT.format(ms)}
    </time>
  );
}
