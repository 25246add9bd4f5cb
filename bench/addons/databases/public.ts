// The public API for custom store adapters, exported as `ringbench/store`.

export type { StorePromise } from "../../../reports/model/result.ts";
export type { Found, FoundRange, StoreClient } from "../../measure/store-client.ts";
export { STORE_ERRORS, StoreError, type StoreErrorCode } from "../../system/store-error.ts";
export type { ServedKind, ServedStore, SpaceOwner, StoreUse } from "./served-store.ts";
