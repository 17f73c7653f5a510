/**
 * A private key, as users pass it by mistake in place of a path: PEM text, the base64 body alone (the prefixes are
 * those of DER-encoded keys), or PEM text that is encoded in base64 again, as in a Kubernetes secret.
 */
const KEY =
  /(?:-----BEGIN [A-Z ]*PRIVATE KEY-----|LS0tLS1CRUdJT|\b(?:MI[IG]|MHcCAQ|M[CE].CAQ)[A-Za-z\d+/]{30})[\w+/=\s\\-]*/g;

export function withoutSecrets(text: string): string {
  return text.replace(KEY, (key) => `[key not shown]${key.endsWith('\n') ? '\n' : ''}`);
}

export function holdsPem(text: string): boolean {
  return text.includes('-----BEGIN ') || withoutSecrets(text) !== text;
}
