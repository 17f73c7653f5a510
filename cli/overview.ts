/** The text of `kontiki --help`. It must fit on one screen, so `kontiki help --all` lists the other commands. */
export const OVERVIEW = `Usage: kontiki <command> [options]

Kontiki is an embeddable Raft library for Node.js, with a fault-injection lab.

  kontiki init app               replicate a state machine
  kontiki run partition-leader   cut off a simulated leader
  kontiki fuzz --machine <file>  test a property of your state machine

Commands:
  init, secret     create a project, and the secret that secures its cluster
  demo, list       watch a cluster survive faults, and list built-in scenarios
  run, fuzz        run a fault scenario, or search with random ones
  status, console  show the problems, queues and members, as text or as a page
  backup, restore  save a running cluster, and create a new one from that file
  archive, undo    record every second, and take back a mistaken command
  rows, tasks      print or correct your tables, and retry or pause tasks
  sql, kv, jobs    use the SQL, keys and jobs of the ready-made service

Options:
  -V, --version    print the version
  -h, --help       show this help, or after a command, that of the command

\`kontiki help --all\` lists all commands, such as \`member add\`.
`;
