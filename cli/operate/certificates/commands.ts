import type { CommandDefinition } from '../../command.ts';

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
The openssl program must be on the PATH.

  kontiki certs certs --members n1,n2,n3

Exit codes (nothing is created unless the code is 0):
  0    done
  2    invalid input, or existing files that do not belong together
  3    openssl is missing or failed, or a disk error
  130  interrupted`,
} as const satisfies CommandDefinition;
