export const SECRET = '0123456789abcdef0123456789abcdef';
export const OTHER_SECRET = 'fedcba9876543210fedcba9876543210';
export const RETIRED_SECRET = 'retired-retired-retired-retired-';

/** The credentials that a member with `SECRET` refuses. The last peer trusts the member, but still presents the retired secret. */
export const strangers: readonly { readonly who: string; readonly secret?: readonly string[] }[] = [
  { who: 'without a secret' },
  { who: 'with another secret', secret: [OTHER_SECRET] },
  { who: 'with a retired secret', secret: [RETIRED_SECRET, SECRET] },
];
