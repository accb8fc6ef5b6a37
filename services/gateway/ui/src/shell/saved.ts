// The browser's storage for this origin. A browser may forbid it; the page then works without.

export function readSaved(name: string): string {
  try {
    return localStorage.getItem(`kubus.${name}`) ?? '';
  } catch {
    return '';
  }
}

/** The empty string removes the value. */
export function save(name: string, value: string): void {
  try {
    if (value) localStorage.setItem(`kubus.${name}`, value);
    else localStorage.removeItem(`kubus.${name}`);
  } catch {
    // The value lasts as long as the page.
  }
}
