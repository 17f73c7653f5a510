/**
 * The three servers. `address` is for Raft traffic between the servers, and `http` is for clients. To run on
 * three machines, replace these with the machines' addresses.
 */
export const members = [
  { id: 'n1', address: '127.0.0.1:7001', http: '127.0.0.1:8001' },
  { id: 'n2', address: '127.0.0.1:7002', http: '127.0.0.1:8002' },
  { id: 'n3', address: '127.0.0.1:7003', http: '127.0.0.1:8003' },
];
