// RocksDB's MultiGet, which reads all keys from one state without a snapshot.

#include <stdlib.h>

#include "session.h"

// The arrays of one call, each with an element for every key.
typedef struct {
  size_t count;
  const void **keys;
  size_t *key_sizes;
  // NULL for an absent key. A value is a PinnableSlice if `is_pinned`, and otherwise a copy.
  void **values;
  size_t *value_sizes;
  char **errors;
  bool is_pinned;
} multi_get;

// The batched call needs a handle of the column family, which older libraries do not give.
static void call_library(void *db, void *options, multi_get *m) {
  m->is_pinned = rocksdb.batched_multi_get_cf && rocksdb.get_default_column_family_handle;
  if (!m->is_pinned) {
    rocksdb.multi_get(db, options, m->count, m->keys, m->key_sizes, m->values, m->value_sizes,
                      m->errors);
    return;
  }
  void *family = rocksdb.get_default_column_family_handle(db);
  rocksdb.batched_multi_get_cf(db, options, family, m->count, m->keys, m->key_sizes, m->values,
                               m->errors, false);
  rocksdb.column_family_handle_destroy(family);
}

// Returns the size of the response, or the first error.
static double copy_values(session *s, const multi_get *m) {
  int32_t *lengths = (int32_t *)(void *)s->buffer;
  size_t end = m->count * sizeof *lengths;
  for (size_t i = 0; i < m->count; i++) {
    if (m->errors[i] != NULL) return rb_fail(s->buffer, RB_ERROR, m->errors[i]);
    lengths[i] = RB_ABSENT;
    if (m->values[i] == NULL) continue;
    const void *value = m->values[i];
    if (m->is_pinned) value = rocksdb.pinnableslice_value(m->values[i], &m->value_sizes[i]);
    size_t length = m->value_sizes[i];
    if (length > s->buffer_bytes - end) return rb_fail(s->buffer, RB_ERROR_LIMIT, TOO_LONG);
    memcpy(s->buffer + end, value, length);
    lengths[i] = (int32_t)length;
    end += length;
  }
  return (double)end;
}

double rb_get_many(double handle, const uint8_t *bytes, const rb_write *keys, double key_count,
                   double snapshot_handle) {
  session *s = rb_from_handle(handle);
  const snapshot *state = rb_from_handle(snapshot_handle);
  size_t count = (size_t)key_count;
  if (count * sizeof(int32_t) > s->buffer_bytes) {
    return rb_fail(s->buffer, RB_ERROR_LIMIT, "a multi-get has too many keys");
  }
  multi_get m = {.count = count, .keys = malloc(count * (3 * sizeof(void *) + 2 * sizeof(size_t)))};
  if (m.keys == NULL) return rb_fail(s->buffer, RB_ERROR, OUT_OF_MEMORY);
  m.key_sizes = (size_t *)(m.keys + count);
  m.values = (void **)(m.key_sizes + count);
  m.value_sizes = (size_t *)(m.values + count);
  m.errors = (char **)(m.value_sizes + count);
  for (size_t i = 0; i < count; i++) {
    m.keys[i] = bytes + keys[i].key_start;
    m.key_sizes[i] = keys[i].value_start - keys[i].key_start;
  }
  call_library(s->store->db, state ? state->read_options : s->read_options, &m);
  double result = copy_values(s, &m);
  for (size_t i = 0; i < count; i++) {
    if (m.errors[i] != NULL) rocksdb.free(m.errors[i]);
    if (m.values[i] == NULL) continue;
    if (m.is_pinned) rocksdb.pinnableslice_destroy(m.values[i]);
    else rocksdb.free(m.values[i]);
  }
  free(m.keys);
  return result;
}
