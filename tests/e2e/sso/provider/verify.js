// Verifies a token as an outside service would: with the issuer's published documents, and without credentials.
// Prints its subject.
// usage: NODE_EXTRA_CA_CERTS=ca.crt node verify.js ISSUER AUDIENCE <TOKEN
import { text } from 'node:stream/consumers';
import { createRemoteJWKSet, jwtVerify } from 'jose';

const [issuer, audience] = process.argv.slice(2);
const discovery = await (await fetch(`${issuer}/.well-known/openid-configuration`)).json();
if (discovery.issuer !== issuer) throw new Error(JSON.stringify(discovery));
const keys = createRemoteJWKSet(new URL(discovery.jwks_uri));
const algorithms = discovery.id_token_signing_alg_values_supported;
const { payload } = await jwtVerify((await text(process.stdin)).trim(), keys, { issuer, audience, algorithms });
console.log(payload.sub);
