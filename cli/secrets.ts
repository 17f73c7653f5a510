/**
 * A private key, as users pass it by mistake in place of a path: PEM text, the base64 body alone (the prefixes are
 * those of DER-encoded keys), or PEM text that is encoded in base64 again, as in a Kubernetes secret.
 */
const KEY =
  /(?:-----BEGIN [A-Z ]*PRIVATE KEY-----(?:.{0,4}Proc-Type:[^:]+:[^,]+,)?|LS0tLS1CRUdJT|\b(?:MII|MI[GH].(?:AgE|M[A-Z])|MHcCAQ|M[CE].CAQ)[A-Za-z\d+/]{30})[\w+/=\s\\-]*/gs;

export function withoutSecrets(text: string): string {
  return text
    .replace(KEY, (key) => `[key not shown]${key.endsWith('\n') ? '\n' : ''}`)
    .replace(/(?<=--secret=)[^\s']+/g, '[not shown]');
}

export function holdsPem(text: string): boolean {
  return text.includes('-----BEGIN ') || withoutSecrets(text) !== text;
}
