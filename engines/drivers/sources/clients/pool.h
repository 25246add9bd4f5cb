// The clients of a driver as threads. protocol.h specifies the memory that they share with
// ringbench. The exported functions take and return doubles, as those of a driver do.

#ifndef POOL_H
#define POOL_H

#include "../ringbench_driver.h"
#include "protocol.h"
#include <pthread.h>
#include <stdatomic.h>

#define LOAD(field) atomic_load_explicit(&(field), memory_order_acquire)
#define STORE(field, value) atomic_store_explicit(&(field), value, memory_order_release)

#define ORDERED_COUNTS 1024

typedef struct pool pool;

typedef struct client {
  alignas(128) pool *pool;
  lane *lane;
  uint32_t index;
  double session;
  uint8_t *buffer;
  operation op;
  // The result in progress, and the copy of the key and the value in its details.
  result *result;
  uint8_t *request;
  // When each of the clients that this thread serves was done, and whose turn it is.
  double *done_ns;
  uint32_t turn, turn_count;
  // `start_ns` and `closed_ns` at its last operation.
  double last_start_ns, last_closed_ns;
  // `start_ns`, if it has since slept for another reason than a closed queue.
  double slept_start_ns;
  // In an open loop, when the operation would have begun if calls took no time, minus the clock.
  double ideal_offset_ns;
  pthread_t thread;
  // In MODE_READERS, the write that waits for ringbench's thread.
  struct client *next_writer;
  double value_bytes, status, queued_ns, unserved_ns;
  int is_queued;
  // The client waits on `signal` for that write, or for earlier operations on its key.
  struct client *next_ordered;
  pthread_cond_t signal;
  int was_woken;
  enum { SCAN_UNOPENED, SCAN_OPEN, SCAN_ENDED } scan_state;
  double scan_cursor;
} client;

struct pool {
  control *control;
  uint8_t *queue, *first_buffer;
  double first_session;
  __typeof__(rb_attach) *attach;
  __typeof__(rb_close) *close;
  __typeof__(rb_get) *get;
  __typeof__(rb_put) *put;
  __typeof__(rb_batch) *batch;
  __typeof__(rb_seek) *seek;
  __typeof__(rb_next) *next;
  __typeof__(rb_end) *end;
  // These are NULL if the driver lacks them.
  __typeof__(rb_get_many) *get_many;
  __typeof__(rb_snapshot) *snapshot;
  __typeof__(rb_release) *release;
  client *clients;
  uint32_t thread_count, attached_count, sleeping_count;
  double failure;
  int bell;
  _Atomic int is_ending;
  // The clients that wait for earlier operations, and their number by the low bits of the slot.
  client *first_ordered;
  _Atomic uint32_t ordered_counts[ORDERED_COUNTS];
  // When ringbench's thread last left rb_clients_lend, and how long it had been lent by then.
  double left_ns, lent_ns;
  client *first_writer, *last_writer;
  // In an open loop: the free clients, since when there has been one, and the last claim.
  alignas(128) _Atomic uint32_t free_count;
  _Atomic double free_since_ns;
  double claim_start_ns, claimed_ns, ideal_ns;
  // `mutex` guards the lists and conditions. The holder of `leader` waits for the next due time.
  alignas(128) pthread_mutex_t mutex, leader;
  pthread_cond_t has_work, has_attached, has_writer;
};

RB_EXPORT double rb_clients_now(void);
RB_EXPORT double rb_clients_wake(double handle, double wakes_all);

static inline double read_clock(const pool *p) {
  return rb_clients_now() - LOAD(p->control->origin_ns);
}

static inline uint32_t align_to_8(uint32_t bytes) { return (bytes + 7) & ~7u; }

static inline details *get_details(const client *c) { return (details *)(void *)(c->result + 1); }

static inline uint8_t *get_response(const client *c) {
  const details *d = get_details(c);
  return c->request + align_to_8(d->key_bytes + d->value_bytes);
}

static inline int has_many_keys(const operation *op) {
  uint32_t action = op->tag & ACTION_MASK;
  return action == ACTION_BATCH || (action == ACTION_GET && op->tag & FLAG_EXTENDED);
}

static inline void broadcast(pool *p, pthread_cond_t *condition) {
  pthread_mutex_lock(&p->mutex);
  pthread_mutex_unlock(&p->mutex);
  pthread_cond_broadcast(condition);
}

// calls.c makes the calls of the client's operation, and returns the result of the last one.
double call_driver(client *c);
void keep_response(client *c, const uint8_t *bytes, size_t length);
void tick(client *c, int index);
void end_scan(client *c);
double serve_writes(pool *p, double end_ns);

// loop.c executes operations until the pool ends, or for MODE_LENT until `end_ns`.
void run_operations(client *c);
double serve_clients(pool *p, double end_ns);

#endif
