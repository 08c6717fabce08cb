/** The signatures of SMB (MS-SMB2, MS-CIFS) and of the RPC calls that it carries (C706, 12.6). */

/** The magic numbers of both SMB versions, which follow the NetBIOS length. */
export const SMB1 = 0xff534d42;
export const SMB2 = 0xfe534d42;
/** These offsets include the NetBIOS length. */
export const SMB1_COMMAND_AT = 8;
export const SMB2_COMMAND_AT = 16;
export const SMB2_WRITE = 9;
export const SMB2_CONTROL = 11;
export const RPC_5_0 = 0x0500;
