// Completes a login that a program has begun, and prints that program's last page.
// usage: NODE_EXTRA_CA_CERTS=FOLDER/ca.crt node visit.js URL ACCOUNT
import { enterAccount } from './browser.js';

const [address, account] = process.argv.slice(2);
console.log(await (await fetch(await enterAccount(address, account))).text());
