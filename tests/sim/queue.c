#include "tests/sim/queue.h"

#include <stdio.h>
#include <stdlib.h>

void queue_init(struct queue *queue)
{
    queue->n = 0;
    queue->seq = 0;
    queue->n_free = QUEUE_MAX;
    for (uint32_t i = 0; i < QUEUE_MAX; i++)
        queue->free_slots[i] = QUEUE_MAX - 1 - i;
}

/* Without branches, which the processor could not predict. */
static inline bool before(const struct due *a, const struct due *b)
{
    return a->at_us - (a->seq < b->seq) < b->at_us;
}

/* Puts what is due at `at` or above it: later ones move down. */
static inline void rise(struct queue *queue, size_t at, struct due due)
{
    for (; at > 0 && before(&due, &queue->heap[(at - 1) / 2]); at = (at - 1) / 2)
        queue->heap[at] = queue->heap[(at - 1) / 2];
    queue->heap[at] = due;
}

/* Puts what is due at the top or below it: earlier ones move up. */
static void sink(struct queue *queue, struct due due)
{
    size_t at = 0;
    for (size_t child = 1; child < queue->n; child = 2 * at + 1) {
        if (child + 1 < queue->n)
            child += before(&queue->heap[child + 1], &queue->heap[child]);
        if (!before(&queue->heap[child], &due))
            break;
        queue->heap[at] = queue->heap[child];
        at = child;
    }
    queue->heap[at] = due;
}

void queue_add(struct queue *queue, const struct event *event)
{
    if (queue->n_free == 0) {
        (void)fprintf(stderr, "simulation: too many events\n");
        abort();
    }
    uint32_t slot = queue->free_slots[--queue->n_free];
    queue->slots[slot] = *event;
    rise(queue, queue->n++, (struct due){ event->at_us, queue->seq++, slot });
}

bool queue_take(struct queue *queue, struct event *ret_event)
{
    if (queue->n == 0)
        return false;
    uint32_t slot = queue->heap[0].slot;
    *ret_event = queue->slots[slot];
    queue->free_slots[queue->n_free++] = slot;
    queue->n--;
    sink(queue, queue->heap[queue->n]);
    return true;
}
