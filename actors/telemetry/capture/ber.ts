/** The encoding of LDAP and SNMP messages (X.690, 8.1). */
export const BER = { sequence: 0x30, integer: 0x02, bindResponse: 0x61, enumerated: 0x0a } as const;

/** Where the value of the BER element at `at` begins. */
export const valueAt = (view: DataView, at: number): number => {
  const length = view.getUint8(at + 1);
  return at + 2 + (length > 0x80 ? length - 0x80 : 0);
};

/** Where the operation of the LDAP message at `at` begins, behind its number (RFC 4511, 4.1.1); -1 if there is none before `end`. */
export const ldapOperationAt = (view: DataView, at: number, end: number): number => {
  const numberAt = valueAt(view, at);
  if (numberAt + 1 >= end || view.getUint8(numberAt) !== BER.integer) return -1;
  const operationAt = numberAt + 2 + view.getUint8(numberAt + 1);
  return operationAt < end ? operationAt : -1;
};
