// A message about a wrong setting quotes its value, and logs keep that message. The value may be a secret that was put in the wrong place.

/** Each pattern takes linear time. A word inside a path stays, because Docker names its volumes in hexadecimal. */
const CREDENTIALS = [
  /(?<=KONTIKI_SECRET=)\S+/g,
  // The output of `kontiki secret`, or its beginning at the end of a shortened value.
  /(?<![\w/\\])(?:[\da-f]{32,}|[\da-f]{8,}(?=\.\.\."))/gi,
  // 32 bytes in base64.
  /(?<![\w+/])[a-z\d+/]{43}=/gi,
  // The password of a URL.
  /(?<=:\/\/[^\s:/@]{0,64}:)[^\s/@]+(?=@)/g,
];

export function hideCredentials(message: string): string {
  return CREDENTIALS.reduce((text, pattern) => text.replace(pattern, '[not shown]'), message);
}

/** Whether an environment variable may hold the cluster's secret, even under a wrong name. No child process needs it. */
export function isSecretVariable(name: string): boolean {
  return /^KONTIKI.*SECRET/i.test(name);
}
