/** The text of `kontiki --help`. It must fit on one screen, so `kontiki help --all` lists the other commands. */
export const OVERVIEW = `Usage: kontiki <command> [options]

Kontiki gives a Node.js service replicated SQL, locks, jobs and state machines.
This program operates such a service, and tests code under faults.

  kontiki init shop --template service    create a service
  kontiki status --service                check the one in KONTIKI_ENDPOINTS
  kontiki run partition-leader            cut off a simulated leader

Commands:
  init, certs      create a project, and its TLS certificates
  status, member   show the members and their problems, and add or remove one
  sql, migrations  run SQL, and list or wait for migrations
  kv, jobs         read and write keys, and list or run scheduled jobs
  backup, restore  save a running service, and create a new one from that file
  run, list        run a fault scenario, and list the built-in ones

Options:
  -V, --version    print the version
  -h, --help       show this help, or after a command, that of the command

\`kontiki help --all\` lists all commands.
`;
