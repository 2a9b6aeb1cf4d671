import { effect, signal } from '@preact/signals';

const THEMES = ['auto', 'light', 'dark'] as const;
const STORED = 'muster-theme';

/** With `auto` the system decides. */
export const theme = signal(THEMES.find((candidate) => candidate === localStorage.getItem(STORED)) ?? 'auto');

effect(() => {
  document.documentElement.dataset.theme = theme.value;
});

export function nextTheme(): void {
  theme.value = THEMES[THEMES.indexOf(theme.value) + 1] ?? 'auto';
  localStorage.setItem(STORED, theme.value);
}
