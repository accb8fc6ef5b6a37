// The browser's storage for this origin. If the browser forbids it, values last as long as the page.

const unsaved = new Map<string, string>();

export function readSaved(name: string): string {
  try {
    return localStorage.getItem(`kubus.${name}`) ?? '';
  } catch {
    return unsaved.get(name) ?? '';
  }
}

/** The empty string removes the value. */
export function save(name: string, value: string): void {
  try {
    if (value) localStorage.setItem(`kubus.${name}`, value);
    else localStorage.removeItem(`kubus.${name}`);
  } catch {
    unsaved.set(name, value);
  }
}

/** The saved half of the login: the key of the gateway's cookies, or the secret of `kubus ui`. */
export function savedLogin(): string {
  return readSaved('key') || readSaved('token');
}
