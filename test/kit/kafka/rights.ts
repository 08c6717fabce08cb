/** Grants and revokes ACLs on a test broker that enforces them (see `rights` in provideKafka). */
import kafkajs, { type Admin } from 'kafkajs';
import { until } from '../actors/system.ts';

// Node finds only some of the names that this CommonJS module exports.
const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ResourcePatternTypes } = kafkajs;

export type Right = {
  readonly on: 'topic' | 'group';
  readonly name: string;
  readonly to: 'read' | 'write';
  readonly user: string;
};

const RESOURCES = { topic: AclResourceTypes.TOPIC, group: AclResourceTypes.GROUP } as const;
const OPERATIONS = { read: AclOperationTypes.READ, write: AclOperationTypes.WRITE } as const;

const entryOf = ({ on, name, to, user }: Right) => ({
  resourceType: RESOURCES[on],
  resourceName: name,
  resourcePatternType: ResourcePatternTypes.LITERAL,
  operation: OPERATIONS[to],
  permissionType: AclPermissionTypes.ALLOW,
  principal: `User:${user}`,
  host: '*',
});

/** Polls describeAcls, which the broker itself answers, because the controller confirms a change before the broker applies it. */
const untilApplied = async (
  admin: Admin,
  rights: readonly Right[],
  isHeld: boolean,
): Promise<void> => {
  for (const right of rights)
    await until(
      async () => (await admin.describeAcls(entryOf(right))).resources.length > 0 === isHeld,
    );
};

/** Once a topic or group has any ACL, users without one are denied access to it. */
export const grant = async (admin: Admin, rights: readonly Right[]): Promise<void> => {
  await admin.createAcls({ acl: rights.map(entryOf) });
  await untilApplied(admin, rights, true);
};

export const revoke = async (admin: Admin, rights: readonly Right[]): Promise<void> => {
  await admin.deleteAcls({ filters: rights.map(entryOf) });
  await untilApplied(admin, rights, false);
};
