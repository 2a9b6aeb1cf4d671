/** The frame of a view. */
import type { ComponentChildren } from 'preact';
import { useEffect, useId } from 'preact/hooks';

type TitleProps = {
  readonly title: string;
  /** The views above this one, each as its name and URL. */
  readonly trail?: readonly (readonly [string, string])[];
  /** It follows the title, such as a badge or a count. */
  readonly note?: ComponentChildren;
  /** The view's buttons and filters. */
  readonly children?: ComponentChildren;
};

/** Every view has one. It also names the tab. */
export function PageTitle({ title, trail = [], note, children }: TitleProps) {
  useEffect(() => {
    document.title = `${title} · Muster`;
  }, [title]);
  return (
    <div class="page-title">
      {trail.length > 0 && (
        <nav class="trail" aria-label="Breadcrumb">
          {trail.map(([name, url]) => (
            <a key={url} href={url}>
              {name}
            </a>
          ))}
        </nav>
      )}
      <h1>{title}</h1>
      <div class="note">{note}</div>
      <div class="controls">{children}</div>
    </div>
  );
}

type CardProps = {
  readonly title: string;
  /** It stands at the right of the title. */
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
};

export function Card({ title, aside, children }: CardProps) {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <header>
        <h2 id={id}>{title}</h2>
        <div class="controls">{aside}</div>
      </header>
      {children}
    </section>
  );
}

/** Names and their values. A pair without a value is left out. */
export function Facts({ facts }: { readonly facts: readonly (readonly [string, ComponentChildren])[] }) {
  const present = facts.filter(([, value]) => value !== undefined && value !== false);
  return (
    <dl class="facts">
      {present.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
