/** Rights on a test broker that counts them (`rights` of provideKafka), given and taken by its operator. */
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

/** The controller confirms a change before the broker applies it. The broker itself answers this question. */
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

/** A topic or group on which anybody has a right is closed to whoever has none. */
export const grant = async (admin: Admin, rights: readonly Right[]): Promise<void> => {
  await admin.createAcls({ acl: rights.map(entryOf) });
  await untilApplied(admin, rights, true);
};

export const revoke = async (admin: Admin, rights: readonly Right[]): Promise<void> => {
  await admin.deleteAcls({ filters: rights.map(entryOf) });
  await untilApplied(admin, rights, false);
};
