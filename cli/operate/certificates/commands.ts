import type { CommandDefinition } from '../../command.ts';

export const secret = {
  name: 'secret',
  description: 'Print a new random secret for a cluster.',
  parameters: {},
  help: `
Give the same value to every member, client and operator. It encrypts their
connections, and gives all rights.

  export KONTIKI_SECRET=$(kontiki secret)

KONTIKI_SECRET_FILE can name a file with the secret instead:

  umask 077
  kontiki secret > ~/.kontiki-secret

For separate rights, use \`kontiki certs\`.

Exit codes:
  0  done
  2  invalid input`,
} as const satisfies CommandDefinition;

export const certs = {
  name: 'certs',
  description: 'Create a certificate authority, and TLS certificates for members, a client and an admin.',
  usage: '<directory> --members <ids> [options]',
  parameters: {
    '<directory>': 'directory for the certificates and keys; created if it does not exist',
    '--members <ids>': { help: 'member ids, separated by commas', required: true, repeats: true },
    '--days <n>': {
      help: 'days for which new member, client and admin certificates are valid',
      default: '365',
    },
    '--json': 'print the result as JSON',
  },
  help: `
Writes a certificate (.pem) and a private key (.key) under each of these names:

  ca      the authority; every machine needs ca.pem, and none needs ca.key
  <id>    each member
  client  programs that propose commands and read
  admin   operators

Existing files are never changed. To add a member, run the command again with
its id. To renew a certificate, delete its .pem file and run the command again.

  kontiki certs certs --members n1,n2,n3

Exit codes (nothing is created unless the code is 0):
  0  done
  2  invalid input, or existing files that do not belong together
  3  a disk error`,
} as const satisfies CommandDefinition;
