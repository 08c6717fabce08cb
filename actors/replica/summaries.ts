/** A one-line summary of each command in `cli.ts`. */
export const summaries = {
  keygen: 'create an Ed25519 key pair, or show the public key of one',
  genesis: 'create a genesis file from public keys, or show the hash of one',
  verify: 'check a policy message and its proof offline, against a genesis file',
  cluster: 'run a detector, four validators and an enforcer as six processes on this machine',
} as const;
