// These fields describe the properties of a row's workload, keyed by their names.

import { z } from "zod";

const propertiesSchema = z.record(z.string(), z.string());

export const propertyFields = {
  /** The properties that the user has set. Earlier releases recorded them only in experiments. */
  properties: propertiesSchema.optional(),
  /**
   * The properties on which the ranking depends so much that headings state them, set or not.
   * Earlier releases did not record them.
   */
  decidingProperties: propertiesSchema.optional(),
};
