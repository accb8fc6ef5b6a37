import { readSaved, save } from './saved';

const systemDark = matchMedia('(prefers-color-scheme: dark)');
const systemTheme = () => (systemDark.matches ? 'dark' : 'light');

export function startTheme(): void {
  const apply = () => {
    document.documentElement.dataset.theme = readSaved('theme') || systemTheme();
  };
  systemDark.addEventListener('change', apply);
  apply();
}

/** Switches between light and dark. Choosing the system's theme follows the system again. */
export function switchTheme(): void {
  const theme = document.documentElement.dataset.theme === 'dark' ? 'light' : 'dark';
  document.documentElement.dataset.theme = theme;
  save('theme', theme === systemTheme() ? '' : theme);
}
