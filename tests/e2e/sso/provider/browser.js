// Does what a person does in a browser at the test provider.

/** Enters the account on the login page at that address. Returns the address to which the provider then redirects. */
export async function enterAccount(address, account) {
  const cookies = [];
  let url = new URL(address);
  const issuer = url.origin;
  while (url.origin === issuer) {
    const form = url.pathname.startsWith('/interaction/') && { method: 'POST', body: `login=${account}` };
    const answer = await fetch(url, { redirect: 'manual', headers: { cookie: cookies.join('; ') }, ...form });
    if (!answer.headers.has('location')) throw new Error(await answer.text());
    cookies.unshift(...answer.headers.getSetCookie().map((cookie) => cookie.split(';')[0]));
    url = new URL(answer.headers.get('location'), url);
  }
  return url;
}
