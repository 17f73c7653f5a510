export const name = 'no worker';
